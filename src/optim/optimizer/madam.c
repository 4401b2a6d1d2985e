/* madam.c — Madam: multiplicative updates from the normalized gradient.
 *
 *     v, h as in multiplicative.c
 *     w <- w exp(-rate h sign(w)),    then within most
 *
 * Bernstein et al., Learning Compositional Functions via Multiplicative Weight Updates,
 * 2020, arXiv:2006.14560, Algorithm 1.  Signs never change, and a step is relative to
 * each weight: that is why one learning rate suits many networks.  Steps do not shrink
 * near a minimum, so use a decaying schedule.
 * State: 1 vector and a number for each tensor.  Elementwise. */

#include "optim/optimizer/multiplicative.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>

static const tally_option options[] = {TALLY_MULTIPLICATIVE_OPTIONS, TALLY_END};

static void move(tally_rule *r, const tally_step *t, tally_multiplicative_piece *p,
                 tally_real *w)
{
    (void)r;
    for (size_t i = 0; i < p->count; i++)
        p->h[i] *= (tally_real)t->rate;
    tally_multiplicative_scale(p, w);
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    tally_multiplicative_walk(r, t, s, agreed.values, w, move);
    return TALLY_OK;
}

static const tally_slot slots[] = {TALLY_MULTIPLICATIVE_SLOTS, TALLY_END};

const tally_rule_ops tally_rule_madam = {
    .about = {.name = "madam",
              .brief = "Madam: multiplicative weight updates that need little tuning",
              .paper = "arXiv:2006.14560",
              .options = options,
              .options_size = sizeof(tally_multiplicative),
              .slots = slots,
              .brings = "rate=0.01\nprovides derived_rate multiplicative_steps"},
    .apply = apply,
    .start = tally_multiplicative_start,
};
