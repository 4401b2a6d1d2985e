/* step.c — delayed pipelined backpropagation with a proximal step.
 *
 * In step k, layer l of L passes batch k + 2 delay (L - l) forward, and batch k backward:
 *
 *     forward    p from below;  z = p W' + b;  keep z;  send Q(f(z)) up
 *     backward   u from above, or from the loss;  g = u f'(z);  send Q(g W) down
 *                t = (lr / L) |z of the first batch| / sqrt(running mean of |g|^2)
 *                e = t g + (p W' + b - z) f'(z)^2
 *                P = p - mean(p);  S = P P'
 *                dW = (e - mean(e))' (S + damping trace(S) / n I)^-1 P
 *                W <- W - dW;  b <- b - mean(e) / (1 + damping) + mean(p) dW'
 *
 * This is a damped least-squares fit of the layer's output to the target z - t g.  The second
 * term of e subtracts what the updates since the forward pass have already achieved, which keeps
 * long delays stable.  There is no dual variable and no guarantee of descent.
 *
 * The step follows Frerix et al., Proximal Backpropagation, 2018, arXiv:1706.04638, and the
 * schedule Harlap et al., PipeDream, 2018, arXiv:1806.03377, without weight stashing. */

#include "comm/monitor/trace.h"
#include "kernels/gemm/gemm.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/vector/dot.h"
#include "model/net.h"
#include "train/other/layerwise/layerwise.h"

#include <math.h>
#include <string.h>

static const double running_mean_weight = 0.05;

/* Relative to |mean(p)|^2.  Inputs that differ only by rounding must not be fitted. */
static const double min_variance = 1e-6;

static void center(tally_real *x, size_t n, size_t width, tally_real *mean)
{
    const tally_real share = 1 / (tally_real)n;

    memset(mean, 0, width * sizeof *mean);
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < width; j++)
            mean[j] += share * x[i * width + j];
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < width; j++)
            x[i * width + j] -= mean[j];
}

/* ---- the proximal step ---- */

/* s->gram <- -(S + damping trace(S) / n I)^-1.  After an overflow it is NaN, which all ranks
 * then see in the loss. */
static void invert_gram(layerwise_stage *s, const layerwise_layer *l)
{
    const size_t n = s->plan->batch;
    double variance =
        min_variance * tally_serial_dot(s->p_mean, s->p_mean, l->in) + 1e-12;
    bool is_definite;

    tally_gemm_nt((tally_product){n, n, l->in}, s->p, s->p, false, s->gram);
    for (size_t i = 0; i < n * n; i++)
        s->factor[i] = (double)s->gram[i];
    for (size_t i = 0; i < n; i++)
        variance += s->factor[i * n + i] / (double)n;
    for (size_t i = 0; i < n; i++)
        s->factor[i * n + i] += s->plan->options->damping * variance;
    if (tally_cholesky(n, s->factor, &is_definite)) tally_error_clear();
    if (is_definite) tally_invert_factored(n, s->factor);
    for (size_t i = 0; i < n * n; i++)
        s->gram[i] = is_definite ? (tally_real)-s->factor[i] : (tally_real)NAN;
}

/* With y = gram e, dW is -y' P and need not be stored. */
static void take_proximal_step(layerwise_stage *s, const layerwise_layer *l)
{
    const size_t n = s->plan->batch;
    tally_real *w = s->w + l->dense->span.first, *b = w + l->out * l->in;

    center(s->p, n, l->in, s->p_mean);
    center(s->e, n, l->out, s->e_mean);
    invert_gram(s, l);
    tally_gemm_nn((tally_product){n, l->out, n}, s->gram, s->e, false, s->y);
    tally_gemm_tn((tally_product){l->out, l->in, n}, s->y, s->p, true, w);
    tally_gemm_nt((tally_product){1, n, l->in}, s->p_mean, s->p, false, s->overlap);
    tally_gemm_nn((tally_product){1, l->out, n}, s->overlap, s->y, false, s->e);
    for (size_t j = 0; j < l->out; j++)
        b[j] -= s->e_mean[j] / (tally_real)(1 + s->plan->options->damping) + s->e[j];
}

/* ---- the two passes of a layer ---- */

static tally_real *z_of(const layerwise_stage *s, const layerwise_layer *l, uint64_t k)
{
    return s->state + l->state.first + LAYERWISE_SCALARS +
           k % (l->lag + 1) * s->plan->batch * l->out;
}

/* s->p <- the input.  Its message stays in the link until the backward pass. */
static tally_status read_input(layerwise_stage *s, const layerwise_layer *l, uint64_t k)
{
    bool stop;

    if (!l->below) return layerwise_fetch(s, k, s->p);
    TALLY_TRY(stage_boundary_receive(&l->below->activations, k, &stop, NULL, s->p));
    s->wants_stop |= stop;
    return TALLY_OK;
}

static const tally_real *activate(layerwise_stage *s, const layerwise_layer *l,
                                  const tally_real *z)
{
    if (!l->activation) return z;
    l->activation->ops->forward(l->activation, s->w, z, s->plan->batch, s->y);
    return s->y;
}

/* A checkpoint has z of the batches in flight, from which their messages are sent again. */
static tally_status forward(layerwise_stage *s, const layerwise_layer *l, uint64_t k)
{
    const bool is_restored = s->first_step > 0 && k < s->first_step + l->lag;
    tally_real *z = z_of(s, l, k);

    if (!is_restored) {
        TALLY_TRY(read_input(s, l, k));
        l->dense->ops->forward(l->dense, s->w, s->p, s->plan->batch, z);
        tally_spend(s->comm, l->forward_flops / s->plan->options->flops);
    }
    if (!l->above) return TALLY_OK;
    return stage_boundary_send(&l->above->activations, k, &s->wants_stop,
                               activate(s, l, z), NULL);
}

/* s->e <- u. */
static tally_status read_gradient(layerwise_stage *s, const layerwise_layer *l,
                                  uint64_t k)
{
    const tally_loss *loss = tally_net_loss(s->net);

    if (l->above)
        return stage_boundary_receive(&l->above->gradients, k, &s->report, NULL, s->e);
    TALLY_TRY(layerwise_fetch(s, k, s->p));
    s->report = (layerwise_report){.stop = s->wants_stop};
    loss->ops->score(loss, activate(s, l, z_of(s, l, k)), s->labels, s->plan->batch,
                     l->out, 1, s->e, &s->report.score);
    return TALLY_OK;
}

/* s->slope <- f'(z), and s->e <- g. */
static void apply_slope(layerwise_stage *s, const layerwise_layer *l,
                        const tally_real *z)
{
    const size_t count = s->plan->batch * l->out;

    for (size_t i = 0; i < count; i++)
        s->slope[i] = 1;
    if (!l->activation) return;
    l->activation->ops->backward(l->activation, s->w, z, activate(s, l, z), s->slope,
                                 s->plan->batch, s->slope, NULL);
    for (size_t i = 0; i < count; i++)
        s->e[i] *= s->slope[i];
}

/* Returns t / lr.  The changes of all layers add up in the output, so each takes a share. */
static double update_scale(layerwise_stage *s, const layerwise_layer *l, uint64_t k)
{
    const size_t count = s->plan->batch * l->out;
    const double weight = fmax(running_mean_weight, 1 / (double)(k + 1));
    tally_real *z_norm = s->state + l->state.first + LAYERWISE_Z_NORM;
    tally_real *g_squared = s->state + l->state.first + LAYERWISE_G_SQUARED;

    if (*z_norm == 0) {
        const tally_real *z = z_of(s, l, k);

        *z_norm = (tally_real)sqrt(tally_serial_dot(z, z, count));
    }
    *g_squared += (tally_real)(weight * (tally_serial_dot(s->e, s->e, count) -
                                         (double)*g_squared));
    return (double)*z_norm / sqrt((double)*g_squared + 1e-20) / (double)s->plan->count;
}

/* s->e <- e, from g. */
static void find_residual(layerwise_stage *s, const layerwise_layer *l,
                          const tally_real *z, tally_real t)
{
    const tally_real *current = l->lag ? s->y : z;

    if (l->lag) l->dense->ops->forward(l->dense, s->w, s->p, s->plan->batch, s->y);
    for (size_t i = 0; i < s->plan->batch * l->out; i++)
        s->e[i] = t * s->e[i] + (current[i] - z[i]) * s->slope[i] * s->slope[i];
}

static tally_status backward(layerwise_stage *s, const layerwise_layer *l, uint64_t k,
                             double learning_rate)
{
    const tally_real *z = z_of(s, l, k);

    TALLY_TRY(read_gradient(s, l, k));
    apply_slope(s, l, z);
    if (l->below) {
        l->dense->ops->backward(l->dense, s->w, NULL, NULL, s->e, s->plan->batch,
                                s->p_gradient, NULL);
        TALLY_TRY(stage_boundary_send(&l->below->gradients, k, &s->report,
                                      s->p_gradient, NULL));
    }
    TALLY_TRY(read_input(s, l, k));
    find_residual(s, l, z, (tally_real)(learning_rate * update_scale(s, l, k)));
    take_proximal_step(s, l);
    tally_spend(s->comm, l->backward_flops / s->plan->options->flops);
    return TALLY_OK;
}

/* The first step fills the pipeline. */
tally_status layerwise_step(layerwise_stage *s, uint64_t k, double learning_rate)
{
    TALLY_TRY(layerwise_expect(s, k));
    tally_trace_do(s->comm, "forward");
    for (const layerwise_layer *l = s->begin; l < s->end; l++)
        for (size_t i = k == s->first_step ? 0 : l->lag; i <= l->lag; i++)
            TALLY_TRY(forward(s, l, k + i));
    tally_trace_do(s->comm, "backward");
    for (const layerwise_layer *l = s->end; l > s->begin; l--)
        TALLY_TRY(backward(s, l - 1, k, learning_rate));
    return layerwise_pass_report(s, k);
}
