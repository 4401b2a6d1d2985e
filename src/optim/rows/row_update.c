/* row_update.c — an optimizer's step on some rows of a table.
 *
 * Rows are gathered, with their state, into tiles that fit in the L1 cache.  The optimizer's
 * dense code updates a tile, so even rows of one value are vectorized. */

#include "optim/rows/row_update.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "kernels/vector/elementary.h"
#include "kernels/vector/ranges.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <math.h>

enum { TILE = 1024, SLOTS_MAX = 2 };

bool tally_rule_updates_rows(const tally_rule *r)
{
    return tally_provides(&r->ops->about, r->options, "row_updates") &&
           tally_rule_is_elementwise(r) && r->state.count <= SLOTS_MAX;
}

typedef struct update {
    tally_rule rule;
    const tally_step *t;
    const tally_row_set *set;
    tally_real *table; /* NULL: proposes */
} update;

/* A span at the start of the table decays as all of it does, and has its learning rate. */
static tally_status call_rule(const update *u, void **at, size_t count, tally_real *g)
{
    const tally_span s = {0, count};
    tally_view v = {.values = g};
    tally_rule r = u->rule;

    r.state.at = at;
    return u->table ? r.ops->apply(&r, u->t, s, at[SLOTS_MAX], v)
                    : r.ops->propose(&r, u->t, s, g, &v);
}

static tally_status update_range(const void *context, size_t first, size_t end)
{
    const update *u = context;
    const tally_state *state = &u->rule.state;
    const size_t width = u->set->width, step = tally_max(TILE / width, 1);
    const bool gathers = step > 1;
    alignas(64) tally_real tile[SLOTS_MAX + 1][TILE];
    tally_real *whole[SLOTS_MAX + 1] = {[SLOTS_MAX] = u->table};
    void *at[SLOTS_MAX + 1] = {0};

    for (size_t k = 0; k < state->count; k++) /* private state belongs to propose */
        if ((state->slots[k].sharing == TALLY_PRIVATE) == !u->table)
            whole[k] = state->at[k];
    for (; first < end; first += step) {
        const size_t count = tally_min(end - first, step);
        const uint32_t *row = u->set->row + first;

        for (size_t k = 0; k <= SLOTS_MAX; k++) {
            if (!whole[k]) continue;
            at[k] = gathers ? tile[k] : whole[k] + *row * width;
            if (gathers) tally_rows_gather(whole[k], width, row, count, tile[k]);
        }
        TALLY_TRY(call_rule(u, at, count * width, u->set->value + first * width));
        for (size_t k = 0; gathers && k <= SLOTS_MAX; k++)
            if (whole[k]) tally_rows_scatter(tile[k], width, row, count, whole[k]);
    }
    return TALLY_OK;
}

tally_status tally_rule_propose_rows(tally_rule *r, const tally_step *t,
                                     const tally_row_set *g)
{
    if (!r->ops->propose || g->count == 0) return TALLY_OK;
    return tally_try_range(g->count, g->width, update_range, &(update){*r, t, g});
}

tally_status tally_rule_apply_rows(tally_rule *r, const tally_step *t,
                                   const tally_row_set *agreed, tally_real *table)
{
    update u = {*r, t, agreed, table};
    tally_two_moments adam;

    if (agreed->count == 0) return TALLY_OK;
    /* SparseAdam adds epsilon before the bias correction, and dense Adam after it. */
    if (tally_provides(&r->ops->about, NULL, "sparse_adam")) {
        adam = *(const tally_two_moments *)r->options;
        adam.epsilon /= sqrt(1 - tally_math_pow(adam.beta2, (double)t->number));
        u.rule.options = &adam;
    }
    return tally_try_range(agreed->count, agreed->width, update_range, &u);
}

tally_clip_size tally_clip_measure_rows(const tally_clip *c, const tally_row_set *rows,
                                        const tally_real *dense, size_t count)
{
    const tally_clip_steps *steps = tally_clip_steps_of(c);
    tally_clip_size size = steps->measure(c, dense, count);

    if (rows->count)
        tally_clip_size_add(&size,
                            steps->measure(c, rows->value, rows->count * rows->width));
    return size;
}

double tally_clip_limit_rows(const tally_clip *c, tally_clip_size whole,
                             const tally_row_set *rows, tally_real *dense, size_t count)
{
    const tally_clip_steps *steps = tally_clip_steps_of(c);

    if (rows->count) steps->limit(c, whole, rows->value, rows->count * rows->width);
    return steps->limit(c, whole, dense, count);
}
