/* fused.c — runs other passes over the gradient together with the optimizer's.
 *
 * All passes handle one block before any handles the next, so memory is read once and the
 * threads synchronize once.  The optimizers need no code for this. */

#include "train/common/learner/fused.h"

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "optim/optimizer/rule.h"

#include <assert.h>

/* In values.  Threads take whole words, so that no two write the same word of signs. */
enum { BLOCK = 8192, WORD = 64 };

typedef struct block_loop {
    tally_span s;
    fused_work *work;
    const void *context;
} block_loop;

static tally_status run_values(const block_loop *l, size_t first, size_t end)
{
    for (; first < end; first += BLOCK)
        TALLY_TRY(l->work(l->context, (tally_span){l->s.first + first,
                                                   tally_min(end - first, BLOCK)}));
    return TALLY_OK;
}

static void run_words(const void *context, size_t first, size_t end)
{
    const block_loop *l = context;
    const tally_status status =
        run_values(l, WORD * first, tally_min(WORD * end, l->s.count));

    assert(status == TALLY_OK);
    (void)status;
}

tally_status fused_each_block(const tally_rule *r, tally_span s, fused_work *work,
                              const void *context)
{
    const block_loop l = {s, work, context};

    if (r->ops->whole) return s.count > 0 ? work(context, s) : TALLY_OK;
    if (!tally_rule_is_elementwise(r)) return run_values(&l, 0, s.count);
    tally_share_range(tally_divide_up(s.count, WORD), WORD, run_words, &l);
    return TALLY_OK;
}

static tally_status apply_scaled(const void *context, tally_span s)
{
    const scaled_update *u = context;
    alignas(64) tally_real block[BLOCK];
    tally_real *g = block;

    assert(s.count <= BLOCK);
    tally_vector_scale(u->factor, u->agreed.values + s.first, s.count, g);
    return u->rule->ops->apply(u->rule, u->t, s, u->w,
                               (tally_view){.values = g - s.first});
}

tally_status fused_apply(const scaled_update *u, tally_span s)
{
    if (u->factor != 1) return fused_each_block(u->rule, s, apply_scaled, u);
    return tally_rule_apply(u->rule, u->t, s, u->w, u->agreed, u->workspace);
}
