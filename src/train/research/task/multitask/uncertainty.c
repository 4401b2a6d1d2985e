/* uncertainty.c — weights the losses by learned uncertainties.
 *
 *     minimise sum over i of (exp(-s[i]) L[i] + s[i] / 2) / n   by w and s
 *
 * s[i] is the log variance of task i, so a noisy task counts less.  Kendall, Gal and
 * Cipolla, Multi-Task Learning Using Uncertainty to Weigh Losses for Scene Geometry and
 * Semantics, 2017, arXiv:1705.07115, equation 10 (for classification), with s = log
 * sigma^2.  The paper has the sum over tasks, not their mean.
 *
 * State: s, a weight of the run for each task. */

#include "kernels/vector/elementary.h"
#include "train/research/task/multitask/combine.h"

void multitask_uncertainty(const multitask_step *s, double *factor)
{
    for (size_t i = 0; i < s->count; i++)
        factor[i] = tally_math_exp(-s->learned[i]) / (double)s->count;
}
