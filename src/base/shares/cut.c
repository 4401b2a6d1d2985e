/* cut.c — cuts a chain of blocks into stages by speed.
 *
 *     t_s = cost of stage s / its speed v_s
 *
 *     1. T: the minimum over all cuts of max t_s
 *     2. among the cuts with all t_s <= T, the one with the smallest sum of v_s t_s^2
 *
 * Both by dynamic programming, in at most stages x blocks^2 operations. */

#include "base/allocation.h"
#include "base/shares/shares.h"

#include <assert.h>
#include <math.h>

typedef struct chain {
    const double *sums;
    size_t blocks;
    /* [i]: the optimum for the blocks before i, with the stages so far.  A stage is added
     * from the end down, so that the entries before i are still those without it. */
    double *best;
} chain;

static void remove_stages(chain *c)
{
    for (size_t i = 0; i <= c->blocks; i++)
        c->best[i] = i ? (double)INFINITY : 0;
}

static void add_stage_to_maximum(chain *c, double speed)
{
    for (size_t i = c->blocks + 1; i-- > 0;) {
        c->best[i] = (double)INFINITY;
        for (size_t k = i; k-- > 0;) {
            const double time = (c->sums[i] - c->sums[k]) / speed;

            if (time >= c->best[i]) break;
            c->best[i] = fmin(c->best[i], fmax(c->best[k], time));
        }
    }
}

/* from[i] <- where the stage begins if it ends before block i. */
static void add_stage_to_squares(chain *c, double speed, double bound, size_t *from)
{
    for (size_t i = c->blocks + 1; i-- > 0;) {
        c->best[i] = (double)INFINITY;
        for (size_t k = i; k-- > 0;) {
            const double cost = c->sums[i] - c->sums[k], time = cost / speed;
            const double squares = c->best[k] + cost * time;

            if (time > bound) break;
            if (!(squares < c->best[i])) continue;
            c->best[i] = squares;
            from[i] = k;
        }
    }
}

tally_status tally_shares_cut(const double *sums, size_t blocks, const double *speeds,
                              size_t stages, size_t *first)
{
    const size_t width = blocks + 1;
    TALLY_SCOPED_ARENA arena = {0};
    size_t *from = tally_arena_allocate(&arena, stages * width, sizeof *from);
    chain c = {sums, blocks, tally_arena_allocate(&arena, width, sizeof *c.best)};

    assert(stages > 0 && stages <= blocks);
    TALLY_TRY(tally_arena_check(&arena, "the cuts of %zu blocks", blocks));
    remove_stages(&c);
    for (size_t s = 0; s < stages; s++)
        add_stage_to_maximum(&c, speeds ? speeds[s] : 1);
    const double bound = c.best[blocks];

    remove_stages(&c);
    for (size_t s = 0; s < stages; s++)
        add_stage_to_squares(&c, speeds ? speeds[s] : 1, bound, from + s * width);
    first[stages] = blocks;
    for (size_t s = stages; s-- > 0;)
        first[s] = from[s * width + first[s + 1]];
    return TALLY_OK;
}
