/* state_kernel.c — a deep additive RBF kernel on states.
 *
 *     h(s) = tanh(mlp(s, t))                  D features of observation and time
 *     k(s, s') = c_1 / D sum over d of exp(-(h_d - h'_d)^2 / (2 l_d^2))
 *              ~ sum over d, j of x_dj(s) x_dj(s')
 *     x_dj = sqrt(c_1 S_d(w_j) / (D L)) sin(w_j (h_d + L)),   w_j = pi j / (2 L)
 *     S_d(w) = sqrt(2 pi) l_d exp(-(l_d w)^2 / 2)             the spectral density
 *
 * The kernel is that of Akella et al. 2020, arXiv:2006.15637.  They interpolate it on a grid;
 * here it is expanded in the Laplacian's eigenfunctions on [-L, L] (Solin and Sarkka,
 * Hilbert Space Methods for Reduced-Rank Gaussian Process Regression, arXiv:1401.5508),
 * which is exact to about 1 % for l in [0.3, 1].  Inputs are standardized in each step. */

#include "train/research/task/rl/gaussian_process.h"

#include <math.h>

static const double PI = 3.141592653589793, L = 2.5;

enum { HIDDEN = 32 };

tally_status state_kernel_open(state_kernel *k, tally_arena *a, size_t sees,
                               size_t rows)
{
    const tally_environment shape = {.sees = sees + 1, .choices = STATE_FEATURES};
    const tally_sizes hidden = {.count = 1, .at = {HIDDEN}};

    TALLY_TRY(
        tally_layout_add(&k->layout, "scalars", TALLY_BIAS, 1, (size_t[]){GP_SCALARS}));
    TALLY_TRY(policy_net_open(&k->net, &shape, 1, &hidden, &k->layout));
    k->input = tally_arena_allocate(a, rows, shape.sees * sizeof *k->input);
    k->z = tally_arena_allocate(a, rows, STATE_FEATURES * sizeof *k->z);
    k->dz = tally_arena_allocate(a, rows, STATE_FEATURES * sizeof *k->dz);
    k->sums = tally_arena_allocate(a, 2 * shape.sees, sizeof *k->sums);
    return tally_arena_check(a, "the state kernel of %zu samples", rows);
}

void state_kernel_close(state_kernel *k)
{
    policy_net_close(&k->net);
    tally_layout_close(&k->layout);
}

tally_status state_kernel_init(const state_kernel *k, uint64_t seed, tally_real *theta)
{
    TALLY_TRY(tally_net_init(&k->net.mlp, seed, theta, NULL));
    for (size_t d = 0; d < STATE_FEATURES; d++)
        theta[GP_LOG_LENGTH + d] = (tally_real)log(0.7);
    return TALLY_OK;
}

static tally_status standardize(state_kernel *k, policy *p)
{
    const size_t n = k->net.sees;

    for (size_t i = 0; i < 2 * n; i++)
        k->sums[i] = 0;
    for (size_t i = 0; i < p->rows * n; i++) {
        k->sums[i % n] += (double)k->input[i];
        k->sums[n + i % n] += (double)k->input[i] * (double)k->input[i];
    }
    TALLY_TRY(policy_add_up(p, k->sums, 2 * n));
    for (size_t i = 0; i < n; i++) {
        double mean = k->sums[i] / p->all_rows, square = k->sums[n + i] / p->all_rows,
               variance = square - mean * mean,
               scale = variance > 1e-10 * square ? 1 / sqrt(variance) : 0;

        for (size_t r = 0; r < p->rows; r++)
            k->input[r * n + i] =
                (tally_real)(scale * ((double)k->input[r * n + i] - mean));
    }
    return TALLY_OK;
}

tally_status state_kernel_prepare(state_kernel *k, policy *p, size_t player,
                                  const tally_real *theta)
{
    const tally_real *observation = p->of[player].observation;
    tally_real *input = k->input;

    for (size_t i = 0; i < STATE_BASIS; i++) {
        double l = exp((double)theta[GP_LOG_LENGTH + i / STATE_WAVES]),
               lw = l * PI * (double)(i % STATE_WAVES + 1) / (2 * L);

        k->amplitude[i] = sqrt(p->o.state_kernel * sqrt(2 * PI) * l *
                               exp(-lw * lw / 2) / (STATE_FEATURES * L));
        k->by_log_length[i] = (1 - lw * lw) / 2;
    }
    for (size_t e = 0; e < p->episodes; e++)
        for (size_t t = 0; t < p->first[e + 1] - p->first[e]; t++) {
            for (size_t i = 1; i < k->net.sees; i++)
                *input++ = *observation++;
            *input++ = (tally_real)t;
        }
    TALLY_TRY(standardize(k, p));
    return policy_net_values(&k->net, theta, k->input, p->rows, k->z);
}

/* sine[j], cosine[j] <- those of w_{j+1} (h + L), by repeated rotation. */
static void waves(double h, double *sine, double *cosine)
{
    sine[0] = sin(PI * (h + L) / (2 * L));
    cosine[0] = cos(PI * (h + L) / (2 * L));
    for (size_t j = 1; j < STATE_WAVES; j++) {
        sine[j] = sine[j - 1] * cosine[0] + cosine[j - 1] * sine[0];
        cosine[j] = cosine[j - 1] * cosine[0] - sine[j - 1] * sine[0];
    }
}

void state_kernel_basis(const state_kernel *k, size_t row, double *x)
{
    double cosine[STATE_WAVES];

    for (size_t d = 0; d < STATE_FEATURES; d++)
        waves(tanh((double)k->z[row * STATE_FEATURES + d]), x + d * STATE_WAVES,
              cosine);
    for (size_t i = 0; i < STATE_BASIS; i++)
        x[i] *= k->amplitude[i];
}

void state_kernel_pull_back(state_kernel *k, size_t row, const double *dx,
                            double *by_log_length)
{
    for (size_t d = 0; d < STATE_FEATURES; d++) {
        double sine[STATE_WAVES], cosine[STATE_WAVES],
            dh = 0, h = tanh((double)k->z[row * STATE_FEATURES + d]);

        waves(h, sine, cosine);
        for (size_t j = 0, i = d * STATE_WAVES; j < STATE_WAVES; j++, i++) {
            dh += dx[i] * k->amplitude[i] * cosine[j] * PI * (double)(j + 1) / (2 * L);
            by_log_length[d] += dx[i] * k->amplitude[i] * sine[j] * k->by_log_length[i];
        }
        k->dz[row * STATE_FEATURES + d] = (tally_real)(dh * (1 - h * h));
    }
}
