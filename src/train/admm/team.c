/* team.c — ranks that share a block of layers, each with samples of its own.
 *
 * What an update sums over samples is summed over the team as well: the gradient of W
 * and a few scalars.  Everything else belongs to one sample.  Each rank of a team ends
 * with the same bits of W and b. */

#include "base/scalar.h"
#include "comm/collective/in_order.h"
#include "train/admm/admm.h"

#include <string.h>

enum { GRADIENT_NUMBER = 10, SCALARS_NUMBER = 11 }; /* of the exchange channel */

tally_status admm_open_team(admm *a)
{
    size_t longest = 1, widest = tally_max(a->widest, 4);

    if (!a->team) return TALLY_OK;
    for (size_t i = 0; i < a->count; i++)
        longest = tally_max(longest, a->layers[i].in * a->layers[i].out);
    a->team_sums = tally_arena_allocate(&a->arena, widest, sizeof *a->team_sums);
    if (!a->team_sums) return TALLY_FAIL(MEMORY, "no memory for the sums of a layer");
    TALLY_TRY(tally_sum_open(&a->sum, a->team, TALLY_EXCHANGE, GRADIENT_NUMBER,
                             TALLY_SUM_AUTO, longest));
    return tally_gather_open(&a->scalar_sums, a->team, TALLY_EXCHANGE, SCALARS_NUMBER,
                             widest * sizeof(double));
}

void admm_close_team(admm *a)
{
    if (!a->team) return;
    tally_sum_close(&a->sum);
    tally_gather_close(&a->scalar_sums);
    tally_comm_close(a->team);
    a->team = NULL;
}

tally_status admm_sum_gradient(admm *a, size_t length)
{
    if (!a->team) return TALLY_OK;
    double begin = tally_now(a->comm);
    TALLY_TRY(tally_sum_start(&a->sum, a->gradient, length));
    TALLY_TRY(tally_sum_wait(&a->sum));
    a->spent.wait += tally_now(a->comm) - begin;
    return TALLY_OK;
}

/* In the order of ranks: the same bits on each. */
tally_status admm_sum_team(admm *a, double *sums, size_t count)
{
    if (!a->team) return TALLY_OK;
    memcpy(a->team_sums, sums, count * sizeof *sums);
    double begin = tally_now(a->comm);
    TALLY_TRY(tally_gather_sums(&a->scalar_sums, a->team_sums, count, sums));
    a->spent.wait += tally_now(a->comm) - begin;
    return TALLY_OK;
}
