/* weighted.c — the mean of several losses, with fixed weights.
 *
 *     d = sum of c[i] g[i] / n
 *
 * Work: none. */

#include "train/research/task/multitask/combine.h"

void multitask_weighted(const multitask_step *s, double *factor)
{
    for (size_t i = 0; i < s->count; i++)
        factor[i] = s->given[i] / (double)s->count;
}
