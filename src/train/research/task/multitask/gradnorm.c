/* gradnorm.c — learns task weights that balance the norms of the tasks' gradients.
 *
 *     d = sum of w[i] g[i] / n
 *     G[i] = w[i] |dL[i] / dW|                   W: the last shared layer
 *     r[i] = L[i] / L[i](0), divided by its mean over the tasks
 *     w <- a step of Adam on  sum of |G[i] - mean(G) r[i]^alpha|,  the targets held fixed
 *     w <- n w / sum of w
 *
 * Chen, Badrinarayanan, Lee and Rabinovich, GradNorm: Gradient Normalization for Adaptive
 * Loss Balancing in Deep Multitask Networks, 2018, arXiv:1711.02257, algorithm 1.  A step
 * uses the weights from before its update.  They are kept positive, which the paper assumes.
 * The paper's d is the sum over tasks, not their mean.
 *
 * State: w, L(0) and Adam's two moments for each task, and the number of updates. */

#include "kernels/vector/elementary.h"
#include "optim/scalar_adam.h"
#include "train/research/task/multitask/combine.h"

static const double LEAST_WEIGHT = 1e-3, LEAST_LOSS = 1e-12;

/* The rows of the state, each with a value per task; then comes the number of updates. */
enum { WEIGHT, FIRST_LOSS, MOMENT, SQUARE, ROWS };

size_t multitask_gradnorm_state(size_t count)
{
    return ROWS * count + 1;
}

static void begin(const multitask_step *s)
{
    for (size_t i = 0; i < s->count; i++) {
        s->state[WEIGHT * s->count + i] = 1;
        s->state[FIRST_LOSS * s->count + i] = (tally_real)fmax(s->loss[i], LEAST_LOSS);
    }
}

static void update(const multitask_step *s, double step)
{
    const size_t n = s->count;
    const scalar_adam adam = scalar_adam_at(s->rate, step);
    tally_real *w = s->state + WEIGHT * n;
    double norm[MULTITASK_MOST], r[MULTITASK_MOST], mean_norm = 0, mean_r = 0, sum = 0;

    for (size_t i = 0; i < n; i++) {
        norm[i] = sqrt(s->product[i * n + i]);
        r[i] = fmax(s->loss[i], LEAST_LOSS) / (double)s->state[FIRST_LOSS * n + i];
        mean_norm += (double)w[i] * norm[i] / (double)n;
        mean_r += r[i] / (double)n;
    }
    for (size_t i = 0; i < n; i++) {
        double excess = (double)w[i] * norm[i] -
                        mean_norm * tally_math_pow(r[i] / mean_r, s->alpha);

        w[i] -= scalar_adam_step(adam, ((excess > 0) - (excess < 0)) * norm[i],
                                 &s->state[MOMENT * n + i], &s->state[SQUARE * n + i]);
        w[i] = (tally_real)fmax((double)w[i], LEAST_WEIGHT);
        sum += (double)w[i];
    }
    for (size_t i = 0; i < n; i++)
        w[i] *= (tally_real)((double)n / sum);
}

void multitask_gradnorm(const multitask_step *s, double *factor)
{
    tally_real *updates = s->state + ROWS * s->count;

    if (!(*updates > 0)) begin(s);
    for (size_t i = 0; i < s->count; i++)
        factor[i] = (double)s->state[WEIGHT * s->count + i] / (double)s->count;
    if (s->has_samples) update(s, (double)++*updates);
}
