/* replica_group.c — a group of ranks that step synchronously between averagings.
 *
 *     g <- sum over r of count_r g_r / sum over r of count_r
 *
 * The counts travel behind the gradient. */

#include "train/local/replica_group.h"

tally_status replica_group_open(replica_group *t, tally_comm *group, size_t length)
{
    *t = (replica_group){.length = length};
    if (!group) return TALLY_OK;
    return tally_sum_open(&t->sum, group, TALLY_EXCHANGE, 0, TALLY_SUM_AUTO,
                          length + 1);
}

void replica_group_close(replica_group *t)
{
    if (t->sum.task.comm) tally_sum_close(&t->sum);
}

tally_status replica_group_mean(replica_group *t, tally_real *g, double *count)
{
    if (!t->sum.task.comm) return TALLY_OK;
    for (size_t i = 0; i < t->length; i++)
        g[i] *= (tally_real)*count;
    g[t->length] = (tally_real)*count;
    TALLY_TRY(tally_sum_start(&t->sum, g, t->length + 1));
    TALLY_TRY(tally_sum_wait(&t->sum));
    *count = (double)g[t->length];
    for (size_t i = 0; i<t->length && * count> 0; i++)
        g[i] /= (tally_real)*count;
    return TALLY_OK;
}
