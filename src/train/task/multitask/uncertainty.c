/* uncertainty.c — the mean of several losses, with weights that are learnt.
 *
 *     minimise sum over i of (exp(-s[i]) L[i] + s[i] / 2) / n   by w and s
 *
 * s[i] is the log variance of task i: what cannot be told well counts less.  Kendall, Gal and
 * Cipolla, Multi-Task Learning Using Uncertainty to Weigh Losses for Scene Geometry and
 * Semantics, 2017, arXiv:1705.07115, equation 10 (of classes), and s for log sigma^2, as
 * they advise.
 *
 * State: s, a weight of the run for each task. */

#include "train/task/multitask/combine.h"

#include <math.h>

void multitask_uncertainty(const multitask_step *s, double *factor)
{
    for (size_t i = 0; i < s->count; i++)
        factor[i] = exp(-s->learned[i]) / (double)s->count;
}
