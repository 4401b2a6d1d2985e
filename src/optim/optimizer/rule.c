/* rule.c — the family of rules, and the verbs that a rule leaves out. */

#include "optim/optimizer/rule.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "kernels/vector/ranges.h"

#include <assert.h>

static const tally_about *const *const compiled[] = TALLY_EACH_ISA(tally_rule_members);

const tally_family tally_rule_family = {
    .name = "rule",
    .flag = "--rule",
    .brief = "updates the weights from the aggregated gradient",
    .members = tally_rule_members,
};

tally_status tally_register_rule(const tally_rule_ops *ops)
{
    if (!ops->apply)
        return TALLY_FAIL(OPTION, "optimizer %s lacks the callback apply",
                          ops->about.name);
    return tally_family_register(&tally_rule_family, &ops->about);
}

tally_status tally_rule_open(tally_rule *r, const char *spec,
                             const tally_layout *layout)
{
    const tally_about *about;

    *r = (tally_rule){.layout = layout};
    TALLY_TRY(tally_family_open(&tally_rule_family, spec, &about, &r->options));
    r->ops = (const tally_rule_ops *)tally_isa_twin(about, compiled);
    TALLY_TRY(tally_state_open(&r->state, about->slots, layout));
    if (r->ops->open) TALLY_TRY(r->ops->open(r));
    return TALLY_OK;
}

void tally_rule_close(tally_rule *r)
{
    if (r->ops && r->ops->close) r->ops->close(r);
    tally_state_close(&r->state);
    if (r->ops) tally_options_close(&r->ops->about, r->options);
    *r = (tally_rule){0};
}

tally_status tally_rule_start(tally_rule *r, tally_real *w)
{
    return r->ops->start ? r->ops->start(r, w) : TALLY_OK;
}

tally_status tally_rule_place(tally_rule *r, const tally_step *t, const tally_real *w,
                              tally_real *room, const tally_real **at)
{
    *at = w;
    if (!r->ops->place ||
        tally_provides(&r->ops->about, r->options, "gradient_at_weights"))
        return TALLY_OK;
    *at = room;
    return r->ops->place(r, t, w, room);
}

/* ---- proposing and applying, on several threads where that is safe ---- */

/* That holds for a built-in rule
 * that accepts spans and has no state but values per weight, and constants per tensor; its update cannot fail.
 * Nothing is known of a rule that a program has registered. */
bool tally_rule_is_elementwise(const tally_rule *r)
{
    const tally_about *const *member = compiled[tally_isa_used()];
    /* A rule that is not open has the code for the baseline CPU. */
    const tally_about *own = tally_isa_twin(&r->ops->about, compiled);

    while (*member && *member != own)
        member++;
    if (!*member || r->ops->whole || r->ops->asks || r->inner) return false;
    for (size_t i = 0; i < r->state.count; i++)
        if (r->state.slots[i].extent != TALLY_EACH_WEIGHT &&
            r->state.slots[i].extent != TALLY_EACH_TENSOR)
            return false;
    return true;
}

/* Threads take whole words of 64 coordinates, so that no two write the same word of bits. */
static tally_span span_of_words(tally_span s, size_t first, size_t end)
{
    return (tally_span){s.first + 64 * first,
                        tally_min(64 * end, s.count) - 64 * first};
}

typedef struct proposal {
    tally_rule *r;
    const tally_step *t;
    tally_span s;
    tally_real *g;
    tally_view offered, *result;
} proposal;

static void propose_words(const void *context, size_t first, size_t end)
{
    const proposal *p = context;
    tally_view v = p->offered;
    const tally_status status =
        p->r->ops->propose(p->r, p->t, span_of_words(p->s, first, end), p->g, &v);

    assert(status == TALLY_OK);
    (void)status;
    if (first == 0) *p->result = v;
}

/* A rule that wrote bits took the values away; else the bits were not wanted. */
tally_status tally_rule_propose(tally_rule *r, const tally_step *t, tally_span s,
                                tally_real *g, tally_view *v)
{
    assert(!r->ops->whole || !r->ops->propose ||
           (s.first == 0 && s.count == r->layout->length) ||
           tally_provides(&r->ops->about, NULL, "muon_matrices"));
    v->values = g;
    if (r->ops->propose && s.count > 0 && tally_rule_is_elementwise(r))
        tally_share_range(tally_bits_words(s.count), 64, propose_words,
                          &(proposal){r, t, s, g, *v, v});
    else if (r->ops->propose)
        TALLY_TRY(r->ops->propose(r, t, s, g, v));
    if (v->values) v->bits = v->mask = NULL;
    return TALLY_OK;
}

typedef struct update {
    tally_rule_update *apply;
    tally_rule *r;
    const tally_step *t;
    tally_span s;
    tally_real *w;
    tally_view agreed;
} update;

static void apply_words(const void *context, size_t first, size_t end)
{
    const update *u = context;
    const tally_status status =
        u->apply(u->r, u->t, span_of_words(u->s, first, end), u->w, u->agreed);

    assert(status == TALLY_OK);
    (void)status;
}

tally_status tally_rule_share(tally_rule_update *apply, tally_rule *r,
                              const tally_step *t, tally_span s, tally_real *w,
                              tally_view agreed)
{
    tally_share_range(tally_bits_words(s.count), 64, apply_words,
                      &(update){apply, r, t, s, w, agreed});
    return TALLY_OK;
}

tally_status tally_rule_apply(tally_rule *r, const tally_step *t, tally_span s,
                              tally_real *w, tally_view agreed, tally_real *room)
{
    assert(!r->ops->whole || (s.first == 0 && s.count == r->layout->length));
    if (agreed.bits && !r->ops->takes_bits) {
        tally_bits_expand(agreed.bits, agreed.mask, s, agreed.scale, room);
        agreed = (tally_view){.values = room};
    }
    if (!tally_rule_is_elementwise(r)) return r->ops->apply(r, t, s, w, agreed);
    return tally_rule_share(r->ops->apply, r, t, s, w, agreed);
}
