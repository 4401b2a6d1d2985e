/* team.c — ranks that share a block of layers, each with samples of its own.
 *
 * What an update sums over samples is summed over the team as well: the gradient of W
 * and a few scalars.  Everything else belongs to one sample.  Each rank of a team ends
 * with the same bits of W and b.
 *
 * The four sums of a layer's iteration depend on each other, but in pdADMM not on those of
 * other layers.  Between hosts the layers therefore step together, and an iteration takes
 * four sums however many there are. */

#include "base/scalar.h"
#include "comm/collective/sum.h"
#include "comm/progress.h"
#include "train/admm/admm.h"

/* Of the exchange channel; each further gradient takes the next. */
enum { SCALARS_NUMBER = 8, GRADIENT_NUMBER = 10 };

/* All sums are opened for the longest W, so that a layer's bits do not depend on which of
 * them it uses. */
tally_status admm_open_team(admm *a)
{
    size_t longest = 1, own = 0, outputs = 0;

    if (!a->team) return TALLY_OK;
    for (const admm_layer *l = a->layers; l < a->layers + a->count; l++) {
        longest = tally_max(longest, l->in * l->out);
        longest = tally_max(longest, admm_preconditioner_size(a->o, l->in));
        own += l->owner == a->group;
        outputs += l->owner == a->group ? l->out : 0;
    }
    const size_t count = a->together ? own : 1, scalars = tally_max(2 * count, 4);
    const size_t columns = tally_max(a->together ? outputs : a->widest, scalars);

    a->sums = tally_arena_allocate(&a->arena, count, sizeof *a->sums);
    TALLY_TRY(tally_arena_check(&a->arena, "the sums of %zu layers", count));
    a->sum_count = count;
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(tally_sum_open(&a->sums[i], a->team, TALLY_EXCHANGE,
                                 GRADIENT_NUMBER + (int)i, TALLY_SUM_AUTO, longest));
    return tally_merge_open_sum(&a->scalar_sums, a->team, TALLY_EXCHANGE,
                                SCALARS_NUMBER, columns, true);
}

void admm_close_team(admm *a)
{
    if (!a->team) return;
    for (size_t i = 0; i < a->sum_count; i++)
        tally_sum_close(&a->sums[i]);
    tally_merge_close(&a->scalar_sums);
    tally_comm_close(a->team);
    a->team = NULL;
}

/* A sum counts as waiting, so its transport calls must not be counted again. */
typedef struct wait_start {
    double time;
    double *call_seconds;
} wait_start;

static wait_start begin_wait(admm *a)
{
    const wait_start start = {tally_now(a->comm), comm_call_seconds};

    comm_call_seconds = NULL;
    return start;
}

static tally_status end_wait(admm *a, wait_start start, tally_status status)
{
    a->spent.wait += tally_now(a->comm) - start.time;
    comm_call_seconds = start.call_seconds;
    return status;
}

tally_status admm_start_gradient_sum(admm *a, admm_layers layers, size_t i)
{
    const admm_layer *l = layers.at[i];

    if (!a->team) return TALLY_OK;
    const wait_start start = begin_wait(a);

    return end_wait(a, start,
                    tally_sum_start(&a->sums[i], l->gradient, l->in * l->out));
}

tally_status admm_wait_for_gradients(admm *a, admm_layers layers)
{
    if (!a->team) return TALLY_OK;
    const wait_start start = begin_wait(a);
    tally_status status = TALLY_OK;

    for (size_t i = 0; !status && i < layers.count; i++)
        status = tally_sum_wait(&a->sums[i]);
    return end_wait(a, start, status);
}

tally_status admm_sum_values(admm *a, tally_real *v, size_t count)
{
    if (!a->team) return TALLY_OK;
    const wait_start start = begin_wait(a);

    return end_wait(a, start, tally_sum_run(&a->sums[0], v, count));
}

tally_status admm_sum_team(admm *a, double *sums, size_t count)
{
    if (!a->team) return TALLY_OK;
    const wait_start start = begin_wait(a);

    return end_wait(a, start, tally_merge_sum(&a->scalar_sums, sums, count));
}
