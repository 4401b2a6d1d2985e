/* preconditioner.c — the direction of pdADMM's weight step with precondition=true.
 *
 *     m = mean of p,   C = (p - m)' (p - m)                 every `refresh` iterations
 *     H = (C + (mu / nu + damping trace(C) / in) I)^-1
 *     D = G H,   W <- W - D / theta,   b <- b + D m / theta
 *
 * With a current H this is the damped least-squares solution for W and b.  H is positive definite
 * and theta comes from the curvature along D, so the step descends however old H is.
 * State: in (in + 1) values per layer.  A layer with many inputs is only centered: H = I. */

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/linalg/symmetric.h"
#include "train/admm/admm.h"

#include <string.h>

enum { BLOCK_ROWS = 256 };

static const double damping = 0.01;

void admm_open_preconditioners(admm *a)
{
    size_t widest = 0;

    for (admm_layer *l = a->layers; l < a->layers + a->count; l++) {
        const size_t size = admm_preconditioner_size(a->o, l->in);

        if (l->owner != a->group) continue;
        l->mean = admm_keep_replicated(a, "mean", l->index, l->in);
        l->direction = admm_room(a, l->in * l->out);
        l->bias_direction = admm_room(a, l->out);
        if (size == 0) continue;
        l->inverse = admm_keep_replicated(a, "inverse", l->index, size);
        widest = tally_max(widest, l->in);
    }
    a->centered = admm_room(a, BLOCK_ROWS * widest);
    a->factor = admm_workspace(a, widest * widest, sizeof *a->factor);
}

static tally_status compute_mean(admm *a, const admm_layer *l)
{
    memset(l->mean, 0, l->in * sizeof *l->mean);
    for (size_t i = 0; i < a->n; i++)
        admm_loops_used()->add(l->in, 1 / (tally_real)a->total, l->p + i * l->in,
                               l->mean);
    return admm_sum_values(a, l->mean, l->in);
}

/* l->inverse <- C */
static tally_status compute_covariance(admm *a, const admm_layer *l)
{
    for (size_t first = 0; first < a->n; first += BLOCK_ROWS) {
        const size_t rows = tally_min(a->n - first, BLOCK_ROWS);

        memcpy(a->centered, l->p + first * l->in, rows * l->in * sizeof *l->p);
        for (size_t i = 0; i < rows; i++)
            admm_loops_used()->add(l->in, -1, l->mean, a->centered + i * l->in);
        tally_gemm_tn((tally_product){l->in, l->in, rows}, a->centered, a->centered,
                      first > 0, l->inverse);
    }
    return admm_sum_values(a, l->inverse, l->in * l->in);
}

/* l->inverse <- H, up to a factor.  Inputs that are constant or not finite give the identity;
 * all ranks learn of the latter from the Lagrangian. */
static void invert(const admm *a, const admm_layer *l)
{
    const size_t n = l->in;
    double shift = admm_mu(a, l) / a->scalars->nu;
    bool definite = false;

    for (size_t i = 0; i < n; i++)
        shift += damping * (double)l->inverse[i * n + i] / (double)n;
    for (size_t i = 0; shift > 0 && i < n * n; i++)
        a->factor[i] = (double)l->inverse[i] / shift + (i % (n + 1) == 0);
    if (shift > 0 && tally_cholesky(n, a->factor, &definite)) tally_error_clear();
    if (definite) tally_invert_factored(n, a->factor);
    for (size_t i = 0; i < n * n; i++)
        l->inverse[i] = (tally_real)(definite ? a->factor[i] : i % (n + 1) == 0);
}

tally_status admm_update_preconditioner(admm *a, const admm_layer *l)
{
    TALLY_TRY(compute_mean(a, l));
    if (!l->inverse) return TALLY_OK;
    TALLY_TRY(compute_covariance(a, l));
    invert(a, l);
    return TALLY_OK;
}

double admm_precondition(const admm *a, const admm_layer *l)
{
    double fit = 0;

    if (l->inverse)
        tally_gemm_nn((tally_product){l->out, l->in, l->in}, l->gradient, l->inverse,
                      false, l->direction);
    else
        memcpy(l->direction, l->gradient, l->out * l->in * sizeof *l->gradient);
    for (size_t j = 0; j < l->out; j++)
        l->bias_direction[j] =
            (tally_real)admm_dot(l->direction + j * l->in, l->mean, l->in);
    tally_gemm_nt((tally_product){a->n, l->out, l->in}, l->p, l->direction, false,
                  l->gw);
    for (size_t i = 0; i < a->n; i++)
        fit +=
            admm_loops_used()->distance(l->out, l->gw + i * l->out, l->bias_direction);
    return fit;
}

void admm_take_preconditioned_step(const admm *a, admm_layer *l, double fit)
{
    const admm_loops *loops = admm_loops_used();
    const size_t length = l->out * l->in;
    const double slope = admm_dot(l->gradient, l->direction, length);
    const double curvature =
        a->scalars->nu * fit +
        admm_mu(a, l) * admm_dot(l->direction, l->direction, length);

    l->theta = admm_step(a, slope > 0 ? curvature / slope : 0);
    l->moved = slope / (l->theta * l->theta); /* in the norm of H^-1 */
    const tally_real step = (tally_real)(1 / l->theta);

    loops->add(length, -step, l->direction, l->w);
    loops->add(l->out, step, l->bias_direction, l->b);
    loops->add(a->n * l->out, -step, l->gw, l->y);
}
