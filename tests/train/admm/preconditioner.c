/* preconditioner.c — pdADMM's preconditioner and its step, against plain loops in double. */

#include "support/expect.h"
#include "train/admm/small.h"

#include <math.h>

enum { ROWS = 40, LAYERS = 3, MAX_WIDTH = 6, REFRESH = 3 };

static const size_t widths[] = {5, MAX_WIDTH, 4, 3};

/* What a preconditioner should be made from. */
typedef struct moments {
    double mean[MAX_WIDTH];
    double damped[MAX_WIDTH][MAX_WIDTH]; /* I + C / shift, which is H^-1 */
} moments;

static moments moments_of(const admm *a, const admm_layer *l)
{
    moments m = {0};
    double shift = a->o->mu / a->o->nu;

    for (size_t k = 0; k < ROWS * l->in; k++)
        m.mean[k % l->in] += (double)l->p[k] / ROWS;
    for (const tally_real *p = l->p; p < l->p + ROWS * l->in; p += l->in)
        for (size_t i = 0; i < l->in; i++)
            for (size_t j = 0; j < l->in; j++)
                m.damped[i][j] += (p[i] - m.mean[i]) * (p[j] - m.mean[j]);
    for (size_t i = 0; i < l->in; i++)
        shift += 0.01 * m.damped[i][i] / (double)l->in;
    for (size_t i = 0; i < l->in; i++)
        for (size_t j = 0; j < l->in; j++)
            m.damped[i][j] = m.damped[i][j] / shift + (i == j);
    return m;
}

static void expect_made_from(const admm_layer *l, const moments *m, uint64_t iteration)
{
    for (size_t i = 0; i < l->in; i++) {
        cr_assert(epsilon_eq(dbl, l->mean[i], m->mean[i], 1e-5),
                  "layer %zu, iteration %d", l->index, (int)iteration);
        for (size_t j = 0; j < l->in; j++) {
            double product = 0;

            for (size_t k = 0; k < l->in; k++)
                product += l->inverse[i * l->in + k] * m->damped[k][j];
            cr_assert(epsilon_eq(dbl, product, i == j, 1e-3), "layer %zu, iteration %d",
                      l->index, (int)iteration);
        }
    }
}

static void begin(small *s, tally_comm *c)
{
    *s = (small){.o = small_options()};
    s->o.precondition = true;
    s->o.refresh = REFRESH;
    s->o.mu = 0.02;
    expect_ok(small_open(s, &admm_pdadmm, c, widths, LAYERS, ROWS));
    small_fill(s->weights, 6 * 6 + 7 * 4 + 5 * 3, 7, 0.6);
    small_fill(s->a.x, ROWS * widths[0], 3, 2);
    expect_ok(admm_take_samples(&s->a));
    expect_ok(admm_begin(&s->a, 0, ADMM_SIGNS));
}

static tally_status follow_refreshes(tally_comm *c, void *context)
{
    moments expected[LAYERS];
    small s;

    (void)context;
    begin(&s, c);
    for (uint64_t k = 0; k < 4 * REFRESH; k++) {
        for (size_t i = 0; k % REFRESH == 0 && i < LAYERS; i++)
            expected[i] = moments_of(&s.a, &s.a.layers[i]);
        expect_ok(admm_pdadmm.iterate(&s.a, k));
        for (size_t i = 0; i < LAYERS; i++)
            expect_made_from(&s.a.layers[i], &expected[i], k);
    }
    small_close(&s);
    return TALLY_OK;
}

Test(admm_preconditioner, is_that_of_the_inputs_at_the_last_refresh)
{
    expect_ok(tally_launch("self", follow_refreshes, NULL));
}

/* nu/2 |W p + b - z|^2 + mu/2 |W|^2 at `from` + t (W and b - `from`); b follows W in memory. */
static double objective_at(const admm *a, const admm_layer *l, const tally_real *from,
                           double t)
{
    double w[MAX_WIDTH * (MAX_WIDTH + 1)] = {0}, sum = 0;
    const size_t weights = l->out * l->in;

    for (size_t k = 0; k < weights + l->out; k++) {
        w[k] = from[k] + t * (l->w[k] - from[k]);
        sum += k < weights ? a->o->mu / 2 * w[k] * w[k] : 0;
    }
    for (size_t row = 0; row < ROWS; row++)
        for (size_t j = 0; j < l->out; j++) {
            double residual = w[weights + j] - l->z[row * l->out + j];

            for (size_t i = 0; i < l->in; i++)
                residual += w[j * l->in + i] * l->p[row * l->in + i];
            sum += a->o->nu / 2 * residual * residual;
        }
    return sum;
}

static tally_status take_one_step(tally_comm *c, void *context)
{
    tally_real from[MAX_WIDTH * (MAX_WIDTH + 1)];
    small s;

    (void)context;
    begin(&s, c);
    admm_layer *l = &s.a.layers[LAYERS - 1];

    expect_ok(admm_move_biases(&s.a, (admm_layers){&l, 1}, 1, NULL));
    memcpy(from, l->w, l->out * (l->in + 1) * sizeof *from);
    expect_ok(admm_move_weights(&s.a, (admm_layers){&l, 1}, s.o.nu, NULL, false));
    const double before = objective_at(&s.a, l, from, 0),
                 after = objective_at(&s.a, l, from, 1);

    cr_assert(lt(dbl, after, before));
    cr_assert(epsilon_eq(dbl, objective_at(&s.a, l, from, 2), before,
                         1e-3 * (before - after)));
    cr_assert(epsilon_eq(dbl, s.o.nu / 2 * admm_fit(&s.a, l),
                         after - s.o.mu / 2 * admm_ridge(&s.a, l), 1e-5 * after));
    small_close(&s);
    return TALLY_OK;
}

/* The objective is a parabola along the step, so twice the best step returns to the start's value. */
Test(admm_preconditioner, its_step_is_the_best_in_its_direction)
{
    expect_ok(tally_launch("self", take_one_step, NULL));
}
