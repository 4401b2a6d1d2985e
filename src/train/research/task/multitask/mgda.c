/* mgda.c — a common descent direction of all tasks, if there is one.
 *
 *     d = sum of a[i] g[i],   a = argmin |d|^2,   a >= 0, sum of a = 1
 *
 * The shortest such d has <d, g[i]> >= |d|^2 for all i: no loss rises along -d, and d is 0
 * only where no direction is good for all.  Desideri, Multiple-gradient descent algorithm
 * (MGDA) for multiobjective optimization, 2012; Sener and Koltun, Multi-Task Learning as
 * Multi-Objective Optimization, 2018, arXiv:1810.04650, equation 3.
 *
 * The solver moves weight from the task with the largest <d, g[i]> to the one with the
 * smallest, for as long as that shortens d.
 *
 * Work: n for each move, whatever the number of weights. */

#include "train/research/task/multitask/combine.h"

#include <math.h>

enum { MOVES = 10000 };

/* Two tasks: `best` has the greatest <d, g> among those with a share, and `worst` the least of
 * all. */
typedef struct pair {
    size_t best, worst;
} pair;

static pair choose(const multitask_step *s, const double *a, const double *alignment)
{
    pair p = {s->count, 0};

    for (size_t i = 0; i < s->count; i++) {
        if (a[i] > 0 && (p.best == s->count || alignment[i] > alignment[p.best]))
            p.best = i;
        if (alignment[i] < alignment[p.worst]) p.worst = i;
    }
    return p;
}

void multitask_mgda(const multitask_step *s, double *factor)
{
    const double *product = s->product;
    double alignment[MULTITASK_MOST] = {0}; /* <d, g[i]> */
    size_t n = s->count;

    for (size_t i = 0; i < n; i++) {
        factor[i] = 1 / (double)n;
        for (size_t k = 0; k < n; k++)
            alignment[i] += product[i * n + k] / (double)n;
    }
    for (int move = 0; move < MOVES; move++) {
        pair p = choose(s, factor, alignment);
        double gap = alignment[p.best] - alignment[p.worst];
        double square = product[p.best * n + p.best] + product[p.worst * n + p.worst] -
                        2 * product[p.best * n + p.worst];

        if (!(gap > 1e-14 * product[p.best * n + p.best]) || !(square > 0)) return;
        double share = fmin(factor[p.best], gap / square);
        factor[p.best] -= share;
        factor[p.worst] += share;
        for (size_t i = 0; i < n; i++)
            alignment[i] +=
                share * (product[p.worst * n + i] - product[p.best * n + i]);
    }
}
