/* blocks.c — the steps of one block against the reference values, the dullest loops and
 * what a step must do. */

#include "support/expect.h"
#include "train/admm/small.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static const size_t widths[] = {5, 6, 4, 3};

typedef tally_status (*small_use)(small *s);

typedef struct errands {
    admm_options o;
    small_use use;
} errands;

/* A net with weights and samples, started. */
static tally_status with_small(tally_comm *comm, void *context)
{
    const errands *e = context;
    small s = {.o = e->o};

    expect_ok(small_open(&s, &admm_pdadmm, comm, widths, 3, 9));
    small_fill(s.weights, 5 * 6 + 6 + 6 * 4 + 4 + 4 * 3 + 3, 7, 0.6);
    small_fill(s.a.x, 9 * 5, 3, 2);
    expect_ok(admm_take_samples(&s.a));
    expect_ok(admm_begin(&s.a, 0, ADMM_SIGNS));
    tally_status status = e->use(&s);
    small_close(&s);
    return status;
}

static void run(admm_options o, small_use use)
{
    errands e = {o, use};

    expect_ok(tally_launch("self", with_small, &e));
}

/* ---- reference values of single steps ---- */

static double near_enough(void)
{
    return sizeof(tally_real) == sizeof(double) ? 1e-12 : 1e-6;
}

static void compare_hidden(const char *name, admm_prox prox)
{
    reference r;
    tally_real y[40], z[40], q[40], b[1] = {0};
    admm a = {.n = 40};
    admm_layer l = {.out = 1, .y = y, .z = z, .b = b};

    reference_open(&r, "units");
    const double *in = reference_at(&r, "relu_in", 40, 3);
    for (size_t i = 0; i < 40; i++) {
        y[i] = (tally_real)in[3 * i];
        z[i] = (tally_real)in[3 * i + 1];
        q[i] = (tally_real)in[3 * i + 2];
    }
    admm_solve_hidden(&a, &l, q, prox);
    const double *out = reference_at(&r, name, 40, 1);
    for (size_t i = 0; i < 40; i++)
        cr_assert(fabs((double)z[i] - out[i]) <= near_enough(),
                  "%s %zu: %.17g, expected %.17g", name, i, (double)z[i], out[i]);
    reference_close(&r);
}

Test(admm_blocks, hidden_z_is_the_reference)
{
    compare_hidden("relu_pd", (admm_prox){1, 1});
    compare_hidden("relu_dl", (admm_prox){0, 0});
}

/* No point of a fine grid is better, also with a slope, and with steps. */
Test(admm_blocks, hidden_z_is_the_minimum)
{
    static const double slopes[] = {0, 0.25, 1, 0};
    tally_real y[64], z[64], old[64], q[64], b[1] = {(tally_real)0.25};
    admm a = {.n = 64};

    for (size_t k = 0; k < 4; k++) {
        const bool steps = k == 3;
        admm_layer l = {
            .out = 1,
            .y = y,
            .z = z,
            .b = b,
            .f = {.slope = (tally_real)slopes[k], .steps = steps}
        };

        small_fill(y, 64, 21, 2);
        small_fill(q, 64, 22, 2);
        small_fill(old, 64, 23, 2);
        memcpy(z, old, sizeof z);
        admm_solve_hidden(&a, &l, q, (admm_prox){1, 1});
        for (size_t i = 0; i < 64; i++) {
            double best = 1e9, got = 0;

            for (int g = -4001; g <= 4000; g++) {
                double at = g == -4001 ? (double)z[i] : g / 1000.0;
                double f = at > 0 ? (steps ? 1 : at) : slopes[k] * at;
                double m = (double)y[i] + 0.25;
                double value = (at - m) * (at - m) +
                               ((double)q[i] - f) * ((double)q[i] - f) +
                               (at - (double)old[i]) * (at - (double)old[i]);

                if (g == -4001) got = value;
                best = value < best ? value : best;
            }
            cr_assert(got <= best + 1e-6, "slope %g, %zu: %.9g, %.9g on the grid",
                      slopes[k], i, got, best);
        }
    }
}

static tally_status solve_outputs(small *s)
{
    admm_layer *l = &s->a.layers[2];
    reference r;
    char rho[8], z[8];

    reference_open(&r, "units");
    const double *m = reference_at(&r, "M", 3, 7);
    s->a.n = 7; /* labels 0, 1, 2, 0, ... as in the reference */
    memset(l->b, 0, 3 * sizeof *l->b);
    for (size_t k = 0; k < 4; k++) {
        for (size_t i = 0; i < 7; i++)
            for (size_t j = 0; j < 3; j++) {
                l->y[3 * i + j] = (tally_real)m[7 * j + i];
                l->z[3 * i + j] = 0;
            }
        snprintf(rho, sizeof rho, "rho%zu", k);
        snprintf(z, sizeof z, "z%zu", k);
        double scale = *reference_at(&r, rho, 1, 1);

        admm_solve_output(&s->a, l, scale, NULL);
        expect_ok(admm_check_output(&s->a, l, scale, NULL));
        const double *should = reference_at(&r, z, 3, 7);
        /* Stationary to 1e-12 there; a gradient's error is divided by scale in z. */
        double room = sizeof(tally_real) == sizeof(double) ? 2e-12 / scale : 1e-4;

        for (size_t i = 0; i < 7; i++)
            for (size_t j = 0; j < 3; j++)
                cr_assert(fabs((double)l->z[3 * i + j] - should[7 * j + i]) <=
                              room * (1 + fabs(should[7 * j + i])),
                          "%s at %g: %.17g, expected %.17g", z, scale,
                          (double)l->z[3 * i + j], should[7 * j + i]);
    }
    reference_close(&r);
    s->a.n = 9;
    return TALLY_OK;
}

Test(admm_blocks, the_last_z_is_the_reference)
{
    run(small_options(), solve_outputs);
}

Test(admm_blocks, the_grid_is_the_reference)
{
    admm a = {.n = 1};
    reference r;
    tally_real v[11];
    unsigned char room[64];

    reference_open(&r, "units");
    a.codes = room;
    expect_ok(tally_codec_open(&a.grid, "grid:bits=8,low=-1,high=2.984375", 11, 0, 0));
    const double *in = reference_at(&r, "quant_in", 1, 11);
    const double *out = reference_at(&r, "quant_out", 1, 11);
    for (size_t i = 0; i < 11; i++)
        v[i] = (tally_real)in[i];
    expect_ok(admm_round(&a, v, 11));
    for (size_t i = 0; i < 11; i++)
        cr_assert(eq(dbl, (double)v[i], out[i]));
    tally_codec_close(&a.grid);
    reference_close(&r);
}

/* ---- what a step must do ---- */

/* W p after a step is what a plain loop says it is. */
static void expect_product(const small *s, const admm_layer *l)
{
    for (size_t i = 0; i < s->rows; i++)
        for (size_t j = 0; j < l->out; j++) {
            double sum = 0;

            for (size_t k = 0; k < l->in; k++)
                sum += (double)l->w[j * l->in + k] * (double)l->p[i * l->in + k];
            cr_assert(fabs(sum - (double)l->y[i * l->out + j]) <
                      1e-5 * (1 + fabs(sum)));
        }
}

static tally_status keep_product(small *s)
{
    for (uint64_t k = 0; k < 30; k++)
        expect_ok(admm_pdadmm.iterate(&s->a, k));
    for (size_t i = 0; i < 3; i++)
        expect_product(s, &s->a.layers[i]);
    return TALLY_OK;
}

/* n = 9 is more than 5 features: layer 1 goes through p; the graph tests take the other
 * way, as does this with more features. */
Test(admm_blocks, the_product_is_kept)
{
    admm_options o = small_options();

    run(o, keep_product);
    o.quantize = ADMM_P;
    run(o, keep_product);
    o.step = ADMM_DOUBLE;
    run(o, keep_product);
}

/* With check on, each step of 60 iterations owes what the papers say. */
static tally_status iterate_checked(small *s)
{
    for (uint64_t k = 0; k < 60; k++) {
        s->a.iteration = k;
        expect_ok(admm_pdadmm.iterate(&s->a, k));
    }
    return TALLY_OK;
}

Test(admm_blocks, every_step_lowers_the_lagrangian)
{
    admm_options o = small_options();

    o.check = true;
    run(o, iterate_checked);
    o.mu = 0.01;
    run(o, iterate_checked);
    o.step = ADMM_DOUBLE;
    run(o, iterate_checked);
    o.quantize = ADMM_P;
    run(o, iterate_checked);
    o.quantize = ADMM_PQ;
    run(o, iterate_checked);
    o.rho = o.nu; /* each block still descends */
    o.quantize = ADMM_NONE;
    run(o, iterate_checked);
}

/* A check that finds nothing wrong with wrong values would check nothing. */
static tally_status spoil(small *s)
{
    admm *a = &s->a;
    admm_layer *l = &a->layers[1];

    expect_ok(admm_pdadmm.iterate(a, 0));
    a->iteration = 4;
    expect_ok(admm_check_layer(a, l));
    l->u[3] += 1;
    expect_fail(admm_check_layer(a, l), DIVERGED,
                "check: iteration 5, layer 2: u, which should equal nu (q - f(z)),");
    l->u[3] -= 1;
    admm_check_begin(a, l);
    l->w[2] += 5;
    admm_product(a, l);
    l->moved = 25;
    expect_fail(admm_check_step(a, l, 'W'), DIVERGED,
                "check: iteration 5, layer 2, step W: the Lagrangian went from");
    admm_layer *last = &a->layers[2];

    admm_solve_output(a, last, a->scalars->nu, NULL);
    expect_ok(admm_check_output(a, last, a->scalars->nu, NULL));
    last->z[4] += 2;
    expect_fail(admm_check_output(a, last, a->scalars->nu, NULL), DIVERGED,
                "layer 3: scale (z - m)");
    return TALLY_OK;
}

Test(admm_blocks, a_check_finds_what_is_wrong)
{
    admm_options o = small_options();

    o.check = true;
    run(o, spoil);
}

static tally_status spoil_grid(small *s)
{
    admm_layer *l = &s->a.layers[1];

    expect_ok(admm_pdadmm.iterate(&s->a, 0));
    l->p[1] += (tally_real)0.001;
    expect_fail(admm_check_layer(&s->a, l), DIVERGED,
                "p, which should lie on the grid,");
    return TALLY_OK;
}

Test(admm_blocks, a_check_finds_what_is_off_the_grid)
{
    admm_options o = small_options();

    o.check = true;
    o.quantize = ADMM_P;
    run(o, spoil_grid);
}

Test(admm_blocks, steps_are_as_long_as_they_say)
{
    admm_options o = {.step = ADMM_EXACT};
    admm a = {.o = &o};

    cr_assert(eq(dbl, admm_step(&a, 0.7), 0.7));
    cr_assert(isinf(admm_step(&a, 0)));
    o.step = ADMM_DOUBLE;
    cr_assert(eq(dbl, admm_step(&a, 0.7), 1));
    cr_assert(eq(dbl, admm_step(&a, 1), 1));
    cr_assert(eq(dbl, admm_step(&a, 1.001), 2));
    cr_assert(eq(dbl, admm_step(&a, 0), 0x1p-10));
    o.variant = ADMM_RELEASED;
    cr_assert(eq(dbl, admm_step(&a, 1), 20));
    cr_assert(eq(dbl, admm_step(&a, 20.0 * 2048), 20.0 * 2048));
    cr_assert(isinf(admm_step(&a, 20.0 * 2049))); /* eleven doublings and no more */
}

Test(admm_blocks, the_sum_is_that_of_a_plain_loop)
{
    tally_real a[1003], b[1003];
    double sum = 0;

    small_fill(a, 1003, 5, 1);
    small_fill(b, 1003, 6, 1);
    for (size_t i = 0; i < 1003; i++)
        sum += (double)a[i] * (double)b[i];
    cr_assert(fabs(admm_dot(a, b, 1003) - sum) < 1e-12);
}

/* ---- the quantized step of p ---- */

static tally_status expect_products_kept(small *s)
{
    for (uint64_t k = 0; k < 10; k++)
        expect_ok(admm_pdadmm.iterate(&s->a, k));
    for (const admm_layer *l = s->a.layers; l < s->a.layers + s->a.count; l++)
        for (size_t k = 0; k < s->a.n * l->out; k++) {
            const double product =
                admm_dot(l->p + k / l->out * l->in, l->w + k % l->out * l->in, l->in);

            cr_assert(epsilon_eq(dbl, l->y[k], product, 1e-5), "layer %zu", l->index);
        }
    return TALLY_OK;
}

Test(admm_blocks, quantized_changes_keep_the_product_of_w_and_p)
{
    admm_options o = small_options();

    o.quantize = ADMM_CHANGE;
    for (o.bits = 2; o.bits <= 8; o.bits *= 2)
        run(o, expect_products_kept);
}

/* Right after the start, p = q and u = 0, so that r W is the whole gradient. */
static tally_status compare_with_exact_step(small *s)
{
    enum { COUNT = 9 * 4 };

    admm *a = &s->a;
    admm_layer *l = &a->layers[2];
    tally_real before[COUNT], quantized[COUNT];
    double largest = 0;

    memcpy(before, l->p, sizeof before);
    expect_ok(admm_change_inputs(a, (admm_layers){&l, 1}));
    memcpy(quantized, l->p, sizeof quantized);

    memcpy(l->p, before, sizeof before);
    admm_product(a, l);
    admm_pull_back(a, l, (tally_span){0, a->n}, l->g);
    expect_ok(admm_descend_inputs(a, (admm_layers){&l, 1}, s->o.nu, s->o.rho, NULL));
    for (size_t i = 0; i < COUNT; i++)
        largest = fmax(largest, fabs((double)(l->p[i] - before[i])));
    cr_assert(lt(dbl, 0.01, largest));
    for (size_t i = 0; i < COUNT; i++)
        cr_assert(epsilon_eq(dbl, quantized[i], l->p[i], largest / 128));
    return TALLY_OK;
}

Test(admm_blocks, a_change_in_8_bits_is_within_a_level_of_the_exact_step)
{
    admm_options o = small_options();

    o.quantize = ADMM_CHANGE;
    run(o, compare_with_exact_step);
}

/* ---- layers to ranks ---- */

static double heaviest(const admm_shape *shapes, size_t count, size_t n, int ranks)
{
    double cost[16] = {0}, most = 0;

    for (size_t i = 0; i < count; i++)
        cost[shapes[i].owner] +=
            admm_layer_flops(&(admm_options){0}, &shapes[i], i + 1, n);
    for (int r = 0; r < ranks; r++)
        most = fmax(most, cost[r]);
    return most;
}

/* The best of all ways to cut `count` layers into `ranks` blocks, by trying them. */
static double best_cut(admm_shape *shapes, size_t count, size_t n, int ranks)
{
    double best = 1e300;

    for (unsigned cuts = 0; cuts < 1u << (count - 1); cuts++) {
        int owner = 0;

        if (__builtin_popcount(cuts) != ranks - 1) continue;
        for (size_t i = 0; i < count; i++) {
            shapes[i].owner = owner;
            owner += i + 1 < count && cuts >> i & 1;
        }
        best = fmin(best, heaviest(shapes, count, n, ranks));
    }
    return best;
}

Test(admm_blocks, the_heaviest_block_is_as_light_as_can_be)
{
    static const size_t features[] = {100, 784, 7165};

    for (size_t k = 0; k < 3; k++) {
        admm_shape shapes[10];

        for (size_t i = 0; i < 10; i++)
            shapes[i] =
                (admm_shape){.in = i ? 100 : features[k], .out = i < 9 ? 100 : 7};
        for (int ranks = 1; ranks <= 10; ranks++) {
            double best = best_cut(shapes, 10, 140, ranks);

            const admm a = {.o = &(admm_options){0}, .groups = ranks};

            cr_assert(admm_partition(&a, "none", shapes, 10, 140) == TALLY_OK);
            cr_assert(heaviest(shapes, 10, 140, ranks) <= best * (1 + 1e-12));
            for (size_t i = 1; i < 10; i++)
                cr_assert(shapes[i].owner - shapes[i - 1].owner == 0 ||
                          shapes[i].owner - shapes[i - 1].owner == 1);
            cr_assert(shapes[0].owner == 0 && shapes[9].owner == ranks - 1);
        }
    }
}
