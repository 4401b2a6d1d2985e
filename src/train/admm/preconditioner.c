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
#include "kernels/linalg/tiled_inverse.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "train/admm/admm.h"

#include <string.h>

enum { BLOCK_ROWS = 256, PANELS = 4, PANEL_UNIT = 128 };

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
        l->residual_sums = admm_workspace(a, l->out, sizeof *l->residual_sums);
        if (size == 0) continue;
        l->inverse = admm_keep_replicated(a, "inverse", l->index, size);
        widest = tally_max(widest, l->in);
    }
    a->centered = admm_room(a, BLOCK_ROWS * widest);
    a->factor = admm_workspace(a, widest * widest, sizeof *a->factor);
}

/* The arguments of the loops that threads divide. */
typedef struct layer_job {
    const admm *a;
    const admm_layer *l;
    size_t first_row;
    double *of_row;
    double shift;
} layer_job;

static void average_columns(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;

    for (size_t i = 0; i < c.a->n; i++)
        admm_loops_used()->add(end - first, 1 / (tally_real)c.a->total,
                               c.l->p + i * c.l->in + first, c.l->mean + first);
}

static tally_status compute_mean(admm *a, const admm_layer *l)
{
    memset(l->mean, 0, l->in * sizeof *l->mean);
    tally_share_range(l->in, a->n, average_columns, &(layer_job){a, l});
    return admm_sum_values(a, l->mean, l->in);
}

static void center_rows(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;
    const size_t in = c.l->in;

    for (size_t i = first; i < end; i++)
        for (size_t j = 0; j < in; j++)
            c.a->centered[i * in + j] =
                c.l->p[(c.first_row + i) * in + j] - c.l->mean[j];
}

/* Adds these centered rows to the lower triangle of l->inverse, in panels that reach the diagonal. */
static void add_lower_triangle(const admm *a, const admm_layer *l, tally_span rows)
{
    const size_t each = tally_divide_up(l->in, PANELS * PANEL_UNIT) * PANEL_UNIT;

    for (size_t first = 0; first < l->in; first += each) {
        const size_t end = tally_min(first + each, l->in);
        tally_gemm g =
            tally_gemm_of(TALLY_TN, (tally_product){end - first, end, rows.count},
                          a->centered + first, a->centered, l->inverse + first * l->in);

        g.row_a = g.row_b = g.row_c = l->in;
        g.add = rows.first > 0;
        tally_gemm_share(&g);
    }
}

static void mirror_rows(const void *context, size_t first, size_t end)
{
    const admm_layer *l = context;

    for (size_t i = first; i < end; i++)
        for (size_t j = i + 1; j < l->in; j++)
            l->inverse[i * l->in + j] = l->inverse[j * l->in + i];
}

/* l->inverse <- C */
static tally_status compute_covariance(admm *a, const admm_layer *l)
{
    for (size_t first = 0; first < a->n; first += BLOCK_ROWS) {
        const size_t rows = tally_min(a->n - first, BLOCK_ROWS);

        tally_share_range(rows, l->in, center_rows, &(layer_job){a, l, first});
        add_lower_triangle(a, l, (tally_span){first, rows});
    }
    tally_share_range(l->in, l->in, mirror_rows, l);
    return admm_sum_values(a, l->inverse, l->in * l->in);
}

static void damp_rows(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;
    const size_t n = c.l->in;

    for (size_t i = first; i < end; i++)
        for (size_t j = 0; j < n; j++)
            c.a->factor[i * n + j] =
                (double)c.l->inverse[i * n + j] / c.shift + (i == j);
}

static void round_inverse(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;

    for (size_t i = first; i < end; i++)
        c.l->inverse[i] = (tally_real)c.a->factor[i];
}

/* Threads gain little for a narrow layer, or for the first, whose inputs are constant and need no
 * refresh. */
static bool invert_damped(const admm *a, const admm_layer *l)
{
    enum { MAX_SERIAL_INPUTS = 256 };

    bool definite;

    if (l->index > 1 && l->in > MAX_SERIAL_INPUTS)
        return tally_tiled_inverse(l->in, a->factor);
    if (tally_cholesky(l->in, a->factor, &definite)) tally_error_clear();
    if (definite) tally_invert_factored(l->in, a->factor);
    return definite;
}

/* l->inverse <- H, up to a factor.  Inputs that are constant or not finite give the identity;
 * all ranks learn of the latter from the Lagrangian. */
static void invert(const admm *a, const admm_layer *l)
{
    const size_t n = l->in;
    double shift = admm_mu(a, l) / a->scalars->nu;

    for (size_t i = 0; i < n; i++)
        shift += damping * (double)l->inverse[i * n + i] / (double)n;
    if (shift > 0)
        tally_share_range(n, n, damp_rows, &(layer_job){a, l, .shift = shift});
    if (shift > 0 && invert_damped(a, l)) {
        tally_share_range(n * n, 1, round_inverse, &(layer_job){a, l});
        return;
    }
    for (size_t i = 0; i < n * n; i++)
        l->inverse[i] = (tally_real)(i % (n + 1) == 0);
}

tally_status admm_update_preconditioner(admm *a, const admm_layer *l)
{
    if (l->index == 1) a->has_input_preconditioner = true;
    TALLY_TRY(compute_mean(a, l));
    if (!l->inverse) return TALLY_OK;
    TALLY_TRY(compute_covariance(a, l));
    invert(a, l);
    return TALLY_OK;
}

static void find_bias_direction(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;

    for (size_t i = first; i < end; i++)
        c.l->bias_direction[i] =
            (tally_real)admm_dot(c.l->direction + i * c.l->in, c.l->mean, c.l->in);
}

static void measure_fits(const void *context, size_t first, size_t end)
{
    const layer_job c = *(const layer_job *)context;

    for (size_t i = first; i < end; i++)
        c.of_row[i] = admm_loops_used()->distance(
            c.l->out, c.l->gw + (c.first_row + i) * c.l->out, c.l->bias_direction);
}

double admm_precondition(const admm *a, const admm_layer *l)
{
    enum { MAX_ROWS = 2048 };

    double fit = 0, of_row[MAX_ROWS];

    if (l->inverse)
        tally_gemm_nn((tally_product){l->out, l->in, l->in}, l->gradient, l->inverse,
                      false, l->direction);
    else
        tally_vector_copy(l->gradient, l->out * l->in, l->direction);
    tally_share_range(l->out, l->in, find_bias_direction, &(layer_job){a, l});
    for (size_t first = 0; first < a->n; first += MAX_ROWS) {
        const size_t rows = tally_min(a->n - first, MAX_ROWS);

        tally_gemm_nt((tally_product){rows, l->out, l->in}, l->p + first * l->in,
                      l->direction, false, l->gw + first * l->out);
        tally_share_range(rows, l->out, measure_fits,
                          &(layer_job){a, l, first, of_row});
        for (size_t i = 0; i < rows; i++)
            fit += of_row[i];
    }
    return fit;
}

void admm_take_preconditioned_step(const admm *a, admm_layer *l, double fit)
{
    const admm_loops *loops = admm_loops_used();
    const size_t length = l->out * l->in;
    double dots[2];

    admm_two_dots((admm_factors){l->gradient, l->direction, length},
                  (admm_factors){l->direction, l->direction, length}, dots);
    const double slope = dots[0],
                 curvature = a->scalars->nu * fit + admm_mu(a, l) * dots[1];

    l->theta = admm_step(a, slope > 0 ? curvature / slope : 0);
    l->moved = slope / (l->theta * l->theta); /* in the norm of H^-1 */
    const tally_real step = (tally_real)(1 / l->theta);

    loops->add(length, -step, l->direction, l->w);
    loops->add(l->out, step, l->bias_direction, l->b);
    loops->add(a->n * l->out, -step, l->gw, l->y);
}
