/* pcgrad.c — PCGrad: projects away the conflicts between gradients.
 *
 *     for each task i:  p = g[i]
 *         for the other tasks k, in random order:
 *             if <p, g[k]> < 0:  p <- p - <p, g[k]> / |g[k]|^2 g[k]
 *     d = mean of p
 *
 * Yu, Kumar, Gupta, Levine, Hausman and Finn, Gradient Surgery for Multi-Task Learning,
 * 2020, arXiv:2001.06782, algorithm 1, whose d is the sum.  p is kept as its factors of the
 * g, so that products of g with each other are all that is needed.
 *
 * Work: n^3 for n tasks, whatever the number of weights. */

#include "kernels/random/random.h"
#include "train/research/task/multitask/combine.h"

/* <p, g[k]> */
static double along(const multitask_step *s, const double *p, size_t k)
{
    double sum = 0;

    for (size_t i = 0; i < s->count; i++)
        sum += p[i] * s->product[i * s->count + k];
    return sum;
}

void multitask_pcgrad(const multitask_step *s, double *factor)
{
    size_t n = s->count;

    for (size_t i = 0; i < n; i++)
        factor[i] = 0;
    for (size_t i = 0; i < n; i++) {
        double p[MULTITASK_MOST] = {0};

        p[i] = 1;
        for (size_t turn = 0; turn < n; turn++) {
            size_t k = (size_t)tally_random_permute(s->seed, TALLY_FOR_TASKS,
                                                    s->number * n + i, n, turn);
            double square = s->product[k * n + k], conflict = along(s, p, k);

            if (k != i && conflict < 0 && square > 0) p[k] -= conflict / square;
        }
        for (size_t k = 0; k < n; k++)
            factor[k] += p[k] / (double)n;
    }
}
