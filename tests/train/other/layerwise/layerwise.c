/* layerwise.c — the trainer against its equations, in double.  The reference advances all layers
 * by clock ticks, and finds the proximal step by coordinate descent instead of a Gram matrix. */

#include "tally/tally.h"

#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <string.h>

enum { LAYERS = 3, N = 8, STEPS = 12, WIDTH = 64, SWEEPS = 12 };

static const int width[LAYERS + 1] = {64, 6, 5, 10};
static const double rate = 0.3, damping = 6;

typedef double matrix[N][WIDTH];

static struct layer {
    double w[WIDTH][WIDTH], b[WIDTH], z_squared, g_squared;
    matrix p[STEPS], z[STEPS], u[STEPS];
} layers[LAYERS];

static int32_t labels[STEPS][N];

static double output(int l, const double *p, int j)
{
    double z = layers[l].b[j];

    for (int c = 0; c < width[l]; c++)
        z += layers[l].w[j][c] * p[c];
    return z;
}

static void forward(int l, int k)
{
    for (int i = 0; i < N; i++)
        for (int j = 0; j < width[l + 1]; j++) {
            const double z = layers[l].z[k][i][j] = output(l, layers[l].p[k][i], j);

            if (k == 0) layers[l].z_squared += z * z;
            if (l + 1 < LAYERS)
                layers[l + 1].p[k][i][j] = tanh(z);
            else
                layers[l].u[k][i][j] = z - (j == labels[k][i]);
        }
}

/* Of unit j: minimizes |P d - e|^2 + damping variance |d|^2. */
static void fit(int l, matrix p, int j, double *e)
{
    double mean[WIDTH] = {0}, squares[WIDTH] = {0}, d[WIDTH] = {0}, ridge = 0;

    for (int i = 0; i < N; i++)
        layers[l].b[j] -= e[i] / N / (1 + damping);
    for (int c = 0; c < width[l]; c++) {
        for (int i = 0; i < N; i++)
            mean[c] += p[i][c] / N;
        for (int i = 0; i < N; i++)
            squares[c] += pow(p[i][c] - mean[c], 2);
        ridge += damping * squares[c] / N;
    }
    for (int turn = 0; turn < SWEEPS * width[l]; turn++) {
        const int c = turn % width[l];
        double move = -ridge * d[c];

        for (int i = 0; i < N; i++)
            move += (p[i][c] - mean[c]) * e[i];
        move /= squares[c] + ridge;
        for (int i = 0; i < N; i++)
            e[i] -= (p[i][c] - mean[c]) * move;
        d[c] += move;
        layers[l].w[j][c] -= move;
        layers[l].b[j] += mean[c] * move;
    }
}

static void backward(int l, int k)
{
    struct layer *x = &layers[l];
    double squares = 0, e[N];
    matrix slope, g;

    for (int i = 0; i < N; i++)
        for (int j = 0; j < width[l + 1]; j++) {
            slope[i][j] = l + 1 < LAYERS ? 1 - pow(tanh(x->z[k][i][j]), 2) : 1;
            g[i][j] = x->u[k][i][j] * slope[i][j];
            squares += g[i][j] * g[i][j];
            for (int c = 0; l > 0 && c < width[l]; c++)
                layers[l - 1].u[k][i][c] += g[i][j] * x->w[j][c];
        }
    x->g_squared += (squares - x->g_squared) / (k + 1);
    for (int j = 0; j < width[l + 1]; j++) {
        for (int i = 0; i < N; i++)
            e[i] = rate / LAYERS * sqrt(x->z_squared / x->g_squared) * g[i][j] +
                   (output(l, x->p[k][i], j) - x->z[k][i][j]) * pow(slope[i][j], 2);
        fit(l, x->p[k], j, e);
    }
}

static void train_reference(int delay)
{
    for (int tick = 0; tick < STEPS + 2 * LAYERS * delay; tick++)
        for (int hop = 0; hop < 2 * LAYERS; hop++) {
            const int k = tick - (hop - (hop >= LAYERS)) * delay;

            if (k < 0 || k >= STEPS) continue;
            if (hop < LAYERS)
                forward(hop, k);
            else
                backward(2 * LAYERS - 1 - hop, k);
        }
}

/* Copies the run's weights to the reference, and returns the largest change. */
static double copy_weights(const tally_run *run)
{
    double max = 0;

    for (int l = 0; l < LAYERS; l++) {
        const tally_real *w = run->w + run->net.layout.tensors[2 * l].span.first;
        const int in = width[l], count = in * width[l + 1];

        for (int i = 0; i < count + width[l + 1]; i++) {
            double *to =
                i < count ? &layers[l].w[i / in][i % in] : &layers[l].b[i - count];

            cr_assert(isfinite(*to - w[i]));
            max = fmax(max, fabs(*to - w[i]));
            *to = w[i];
        }
    }
    return max;
}

static void copy_batch(const tally_run *run, int k)
{
    tally_real x[N * WIDTH];
    uint64_t rows[N];

    tally_sampler_train(&run->sampler, k, 0, rows);
    expect_ok(run->source.ops->fetch(&run->source, TALLY_TRAIN, rows, N, x, labels[k]));
    for (int i = 0; i < N * WIDTH; i++)
        layers[0].p[k][i / WIDTH][i % WIDTH] = x[i];
}

static tally_status compare(tally_comm *c, void *context)
{
    const char *delay = context;
    const char *const options[][2] = {
        {"trainer",       "layerwise:bits=32,init=model"  },
        {"trainer.delay", delay                           },
        {"model",         "mlp:hidden=6x5,activation=tanh"},
        {"data",          "digits"                        },
        {"loss",          "squared"                       },
        {"schedule",      "constant"                      },
        {"rate",          "0.3"                           },
        {"batch",         "8"                             },
        {"steps",         "12"                            },
        {"threads",       "1"                             },
    };
    tally_run run = {0};

    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        expect_ok(tally_run_set(&run, options[i][0], options[i][1]));
    expect_ok(open_manual(&run, c));
    memset(layers, 0, sizeof layers);
    copy_weights(&run);
    for (int k = 0; k < STEPS; k++)
        copy_batch(&run, k);
    train_reference(*delay - '0');
    expect_ok(tally_run_train(&run));
    /* Weights move by 0.1, and the trainer's floor changes a variance by 1e-5 of it. */
    cr_expect_lt(copy_weights(&run), 1e-5, "delay %s", delay);
    tally_run_close(&run);
    return TALLY_OK;
}

Test(layerwise, the_weights_follow_the_equations_at_each_delay)
{
    expect_ok(tally_launch("self", compare, "0"));
    expect_ok(tally_launch("self", compare, "1"));
    expect_ok(tally_launch("self", compare, "2"));
}
