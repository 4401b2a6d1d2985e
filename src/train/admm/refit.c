/* refit.c — fits the last layer to the network's forward pass, with the penalty that the evidence favors.
 *
 * The iterations fit the last layer to a variable p, which moves towards the labels, and through a quadratic
 * penalty, which is a poor substitute for the loss.  With P the centered outputs of the layers below:
 *
 *     W, b  <- argmin R(P W' + b) + lambda/2 |W|^2      conjugate gradients, preconditioned by H
 *     H     <- (h P'P + lambda I)^-1                    h: the mean curvature of R in an output
 *     gamma <- free outputs (in - lambda trace H)       the number of weights that the samples determine
 *     lambda <- phi gamma / |W|^2                       phi: 1, or h times the variance of a squared error
 *
 * MacKay, Bayesian Interpolation, 1992, and The Evidence Framework Applied to Classification Networks, 1992.
 * The Hessian is approximated by the same block for each output.  The problem is convex, and no gradient
 * reaches another layer.  One rank solves it on a bounded number of samples, so it takes no sum over ranks. */

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/vector/arrays.h"
#include "model/net.h"
#include "optim/optimizer/wolfe.h"
#include "train/admm/admm.h"

#include <math.h>

enum { MAX_ROWS = 1 << 16, MAX_VALUES = 1 << 24, MAX_ROUNDS = 12, MAX_STEPS = 12 };

/* A row of p ends with a 1, and a row of w with its bias. */
struct admm_refit {
    const tally_loss *loss;
    bool squared_error;
    size_t rows, in, width, out; /* width = in + 1 */
    int32_t *labels;
    tally_real *p, *mean, *covariance, *inverse;
    double *factor;
    tally_real *z, *dz,
        *error; /* rows × out: the outputs, their direction, and R's gradient */
    tally_real *w, *dw, *gradient, *preconditioned, *previous; /* out × width */
    double lambda, risk;
};

static size_t max_rows(const admm *a)
{
    const admm_layer *l = &a->layers[a->count - 1];

    return tally_min(tally_min(a->total, MAX_ROWS),
                     tally_divide_up(MAX_VALUES, l->in + 3 * l->out));
}

bool admm_refits(const admm *a)
{
    return a->o->refit && a->layers[a->count - 1].in <= ADMM_MAX_INVERTED_INPUTS;
}

tally_status admm_open_refit(admm *a)
{
    if (!admm_refits(a) || a->group + 1 < a->groups || a->member > 0) return TALLY_OK;
    const admm_layer *l = &a->layers[a->count - 1];
    const size_t rows = max_rows(a), width = l->in + 1;
    const admm_refit f = {
        .in = l->in,
        .width = width,
        .out = l->out,
        .labels = admm_workspace(a, rows, sizeof *f.labels),
        .p = admm_room(a, rows * width),
        .mean = admm_room(a, width),
        .covariance = admm_room(a, width * width),
        .inverse = admm_room(a, width * width),
        .factor = admm_workspace(a, width * width, sizeof *f.factor),
        .z = admm_room(a, rows * l->out),
        .dz = admm_room(a, rows * l->out),
        .error = admm_room(a, rows * l->out),
        .w = admm_room(a, l->out * width),
        .dw = admm_room(a, l->out * width),
        .gradient = admm_room(a, l->out * width),
        .preconditioned = admm_room(a, l->out * width),
        .previous = admm_room(a, l->out * width),
    };

    a->refit = admm_workspace(a, 1, sizeof f);
    if (a->refit) *a->refit = f;
    return tally_arena_check(&a->arena, "the fit of the last layer to %zu samples",
                             rows);
}

/* ---- the samples ---- */

static void append_rows(void *context, const tally_real *inputs, const int32_t *labels,
                        size_t n)
{
    admm_refit *f = context;

    for (size_t i = 0; i < n; i++, f->rows++) {
        tally_vector_copy(inputs + i * f->in, f->in, f->p + f->rows * f->width);
        f->p[f->rows * f->width + f->in] = 1;
        f->labels[f->rows] = labels[i];
    }
}

static void center(admm_refit *f)
{
    double *sums = f->factor;

    for (size_t j = 0; j < f->width; j++)
        sums[j] = 0;
    admm_loops_used()->add_columns((admm_size){f->rows, f->width}, f->p, sums);
    for (size_t j = 0; j < f->in; j++)
        f->mean[j] = (tally_real)(sums[j] / (double)f->rows);
    for (size_t i = 0; i < f->rows; i++)
        tally_vector_add(-1, f->mean, f->in, f->p + i * f->width);
    tally_gemm_tn((tally_product){f->width, f->width, f->rows}, f->p, f->p, false,
                  f->covariance);
}

/* ---- the minimum for one lambda ---- */

/* <u, v> without the biases, which have no penalty. */
static double weights_dot(const admm_refit *f, const tally_real *u, const tally_real *v)
{
    double sum = 0;

    for (size_t j = 0; j < f->out; j++)
        sum += admm_dot(u + j * f->width, v + j * f->width, f->in);
    return sum;
}

/* The objective at w + t dw, and its derivative by t.  Sets f->risk and f->error to those of that point. */
static tally_status evaluate(void *context, double t, double *value, double *slope)
{
    admm_refit *f = context;
    const size_t n = f->rows * f->out;
    const double along = weights_dot(f, f->w, f->dw),
                 square = weights_dot(f, f->dw, f->dw);
    tally_score score = {0};

    tally_vector_copy(f->z, n, f->error);
    tally_vector_add((tally_real)t, f->dz, n, f->error);
    f->loss->ops->score(f->loss, f->error, f->labels, f->rows, f->out, 1, f->error,
                        &score);
    f->risk = score.loss_sum;
    *value = f->risk + f->lambda * (t * along + t * t * square / 2);
    *slope = admm_dot(f->error, f->dz, n) + f->lambda * (along + t * square);
    return TALLY_OK;
}

/* Polak and Ribière's direction.  norm: <gradient, H gradient> of the previous step, 0 at a restart.
 * Returns that of this step. */
static double find_direction(admm_refit *f, double norm)
{
    const size_t n = f->out * f->width;

    tally_gemm_tn((tally_product){f->out, f->width, f->rows}, f->error, f->p, false,
                  f->gradient);
    for (size_t j = 0; j < f->out; j++)
        tally_vector_add((tally_real)f->lambda, f->w + j * f->width, f->in,
                         f->gradient + j * f->width);
    tally_gemm_nn((tally_product){f->out, f->width, f->width}, f->gradient, f->inverse,
                  false, f->preconditioned);
    const double next = admm_dot(f->gradient, f->preconditioned, n);
    double beta =
        norm > 0 ? fmax(next - admm_dot(f->previous, f->preconditioned, n), 0) / norm
                 : 0;

    if (beta * admm_dot(f->gradient, f->dw, n) >= next) beta = 0; /* it would ascend */
    tally_vector_scale((tally_real)beta, f->dw, n, f->dw);
    tally_vector_add(-1, f->preconditioned, n, f->dw);
    tally_vector_copy(f->gradient, n, f->previous);
    return next;
}

/* Stops when a Newton step would gain less than a small share of R. */
static void minimize(admm_refit *f)
{
    static const double tolerance = 1e-7;
    double norm = 0;

    for (int step = 0; step < MAX_STEPS; step++) {
        norm = find_direction(f, norm);
        if (!(norm / 2 > tolerance * f->risk)) return;
        tally_line_point at = {
            .f = f->risk, .slope = admm_dot(f->gradient, f->dw, f->out * f->width)};

        tally_gemm_nt((tally_product){f->rows, f->out, f->width}, f->p, f->dw, false,
                      f->dz);
        tally_wolfe(&(tally_line){evaluate, f}, 1, 1, &at);
        evaluate(f, at.t, &at.f, &at.slope);
        tally_vector_add((tally_real)at.t, f->dw, f->out * f->width, f->w);
        tally_vector_add((tally_real)at.t, f->dz, f->rows * f->out, f->z);
    }
}

/* ---- the penalty ---- */

/* A softmax is blind to a shift of all outputs. */
static double free_outputs(const admm_refit *f)
{
    return (double)f->out - !f->squared_error;
}

/* h; the probabilities are R's gradient plus the labels. */
static double mean_curvature(const admm_refit *f)
{
    double sum = 0;

    if (f->squared_error) return 2 / (double)f->out;
    for (size_t i = 0; i < f->rows * f->out; i++) {
        const double e = fabs((double)f->error[i]);

        sum += e * (1 - e);
    }
    return sum / (double)f->rows / free_outputs(f);
}

/* f->inverse <- H.  Returns gamma for one output, or NAN if there is no H. */
static double invert_hessian(admm_refit *f)
{
    const size_t n = f->width;
    const double h = mean_curvature(f);
    double gamma = (double)f->in;
    bool definite;

    for (size_t i = 0; i < n * n; i++)
        f->factor[i] = h * (double)f->covariance[i];
    for (size_t j = 0; j < f->in; j++)
        f->factor[j * n + j] += f->lambda;
    if (tally_cholesky(n, f->factor, &definite)) tally_error_clear();
    if (!definite) return (double)NAN;
    tally_invert_factored(n, f->factor);
    for (size_t i = 0; i < n * n; i++)
        f->inverse[i] = (tally_real)f->factor[i];
    for (size_t j = 0; j < f->in; j++)
        gamma -= f->lambda * f->factor[j * n + j];
    return gamma;
}

static double favored_penalty(const admm_refit *f, double gamma)
{
    const double phi = f->squared_error ? 2 * f->risk / (double)f->out /
                                              fmax((double)f->rows - gamma - 1, 1)
                                        : 1;

    return phi * free_outputs(f) * gamma / weights_dot(f, f->w, f->w);
}

/* Starts from w = 0.  A lambda below its bound would amplify the rounding of P'P.
 * Returns false if the inputs are constant or not finite. */
static bool solve(admm_refit *f)
{
    static const double min_lambda = 1e-6, tolerance = 0.002;
    double trace = 0, value, slope;

    tally_vector_zero(f->out * f->width, f->w);
    tally_vector_zero(f->out * f->width, f->dw);
    tally_vector_zero(f->rows * f->out, f->z);
    tally_vector_zero(f->rows * f->out, f->dz);
    evaluate(f, 0, &value, &slope);
    for (size_t j = 0; j < f->in; j++)
        trace += (double)f->covariance[j * f->width + j];
    trace *= mean_curvature(f);
    f->lambda = trace / (double)f->rows;
    for (int round = 0; round < MAX_ROUNDS; round++) {
        const double gamma = invert_hessian(f), previous = f->lambda;

        if (isnan(gamma)) return round > 0;
        minimize(f);
        f->lambda = fmin(fmax(favored_penalty(f, gamma), min_lambda * trace), trace);
        if (fabs(log(f->lambda / previous)) < tolerance) break;
    }
    return true;
}

static void fit(admm_refit *f, const admm_layer *l)
{
    center(f);
    if (!solve(f)) return;
    for (size_t j = 0; j < f->out; j++) {
        const tally_real *w = f->w + j * f->width;

        tally_vector_copy(w, f->in, l->w + j * f->in);
        l->b[j] = w[f->in] - (tally_real)admm_dot(w, f->mean, f->in);
    }
}

tally_status admm_refit_last_layer(admm *a, stage_evaluator *e)
{
    const admm_layer *l = &a->layers[a->count - 1];
    admm_refit *f = a->refit;

    if (f) {
        f->loss = tally_net_loss(a->net);
        f->squared_error = a->squared_error;
        f->rows = 0;
    }
    TALLY_TRY(stage_read_last_inputs(e, max_rows(a), append_rows, f));
    if (f) fit(f, l);
    return TALLY_OK;
}
