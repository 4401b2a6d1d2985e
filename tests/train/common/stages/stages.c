/* stages.c — the cut, the quantizer and the messages of layer-parallel trainers. */

#include "kernels/machine/isa.h"
#include "support/expect.h"
#include "train/common/stages/boundary.h"
#include "train/common/stages/cut.h"

#include <math.h>

/* A row has more than one block, and does not fill its last byte. */
enum { ROWS = 3, WIDTH = 131, COUNT = ROWS * WIDTH };

/* Row r lies within +-100^r. */
static double amplitude(size_t i)
{
    const size_t row = i / WIDTH;

    return pow(100, (double)row);
}

static void fill(tally_real *x)
{
    for (size_t i = 0; i < COUNT; i++)
        x[i] = (tally_real)(amplitude(i) * sin((double)i));
}

static void round_trip(const stage_quantizer *q, uint64_t step, const tally_real *x,
                       tally_real *y)
{
    char codes[COUNT * sizeof *x];

    stage_quantize(q, step, x, NULL, codes);
    stage_dequantize(q, codes, NULL, y);
}

Test(stage_cut, equal_speeds_fill_early_stages_and_a_fast_stage_gets_more)
{
    const double costs[] = {4, 1, 1, 1, 1};
    size_t first[4];

    cr_assert_eq(stage_cut(costs, 5, NULL, 3, first), TALLY_OK);
    cr_assert_arr_eq(first, ((size_t[]){0, 1, 4, 5}), sizeof first);
    cr_assert_eq(stage_cut(costs, 5, (double[]){6, 1, 1}, 3, first), TALLY_OK);
    cr_assert_arr_eq(first, ((size_t[]){0, 3, 4, 5}), sizeof first);
}

Test(stage_quantizer, the_error_is_half_a_level_of_the_row)
{
    tally_real x[COUNT], y[COUNT];

    fill(x);
    for (unsigned bits = 2; bits <= 8; bits *= 2) {
        const stage_quantizer q = {ROWS, WIDTH, bits};

        cr_assert_eq(stage_quantizer_bytes(&q), ROWS * (8 + (WIDTH * bits + 7) / 8));
        round_trip(&q, 0, x, y);
        for (size_t i = 0; i < COUNT; i++)
            cr_assert_leq(fabs((double)(x[i] - y[i])),
                          amplitude(i) / ((1 << bits) - 1));
    }
}

/* The scalar formula for a row of changes. */
static void add_rounded_changes(const stage_quantizer *q, const tally_real *x,
                                tally_real *base)
{
    float low = HUGE_VALF, high = -HUGE_VALF;

    for (size_t i = 0; i < q->width; i++) {
        low = fminf(low, (float)(x[i] - base[i]));
        high = fmaxf(high, (float)(x[i] - base[i]));
    }
    const float spacing = (high - low) / (float)((1 << q->bits) - 1);

    for (size_t i = 0; i < q->width; i++) {
        const float code =
            spacing > 0 ? floorf(((float)(x[i] - base[i]) - low) / spacing + 0.5F) : 0;
        const volatile float product = spacing * code; /* not fused with the sum */

        base[i] += (tally_real)(low + product);
    }
}

Test(stage_quantizer, any_instruction_set_decodes_any_other_to_the_scalar_result)
{
    tally_real x[COUNT], y[COUNT], expected[COUNT];
    char codes[COUNT * sizeof *x];
    const unsigned sets = (unsigned)tally_isa_best() + 1;

    fill(x);
    for (unsigned k = 0; k < 3 * sets; k++)
        for (size_t width = 1; width <= WIDTH; width++) {
            const stage_quantizer q = {1, width, 2U << (k / sets)};

            for (size_t i = 0; i < COUNT; i++)
                y[i] = expected[i] = (tally_real)(3 + cos(3.0 * (double)i));
            add_rounded_changes(&q, x, expected);
            tally_isa_use((tally_isa)(k % sets));
            stage_quantize(&q, 0, x, y, codes);
            tally_isa_use((tally_isa)((k + 1) % sets));
            stage_dequantize(&q, codes, y, y);
            cr_assert_arr_eq(y, expected, sizeof y, "width %zu, %u bits", width,
                             q.bits);
        }
}

/* One draw deviates by at most 1/3, and the mean of 2500 by 1/150; five times that. */
Test(stage_quantizer, stochastic_rounding_is_unbiased)
{
    const stage_quantizer q = {ROWS, WIDTH, 2, true, 7};
    tally_real x[COUNT], y[COUNT];
    double mean[COUNT] = {0};

    fill(x);
    for (uint64_t step = 0; step < 2500; step++) {
        round_trip(&q, step, x, y);
        for (size_t i = 0; i < COUNT; i++)
            mean[i] += (double)y[i] / 2500;
    }
    for (size_t i = 0; i < COUNT; i++)
        cr_assert_leq(fabs(mean[i] - (double)x[i]), amplitude(i) / 30);
}

/* The highest value plus an offset just below 1 rounds to 2^bits in float, about once in 2^16 draws. */
Test(stage_quantizer, the_highest_value_keeps_the_highest_code)
{
    const stage_quantizer q = {1, COUNT, 8, true, 7};
    tally_real x[COUNT], y[COUNT];

    for (size_t i = 0; i < COUNT; i++)
        x[i] = i ? 255 : 0;
    for (uint64_t step = 0; step < 3000; step++) {
        round_trip(&q, step, x, y);
        cr_assert(memcmp(x, y, sizeof x) == 0, "step %d", (int)step);
    }
}

Test(stage_quantizer, a_constant_row_is_exact_and_divergence_is_not_hidden)
{
    const tally_real x[] = {3, 3, 1, (tally_real)NAN, 1, (tally_real)INFINITY};
    tally_real y[6];

    round_trip(&(stage_quantizer){3, 2, 4}, 0, x, y);
    cr_assert(y[0] == 3 && y[1] == 3 && isnan(y[3]) && isnan(y[5]));
}

static tally_status send_changes(tally_comm *c, void *context)
{
    tally_real x[COUNT], *known = (tally_real *)context + c->rank * COUNT;
    TALLY_SCOPED_ARENA arena = {0};
    tally_spent spent = {0};
    stage_boundary b = {
        .comm = c,
        .peer = 1 - c->rank,
        .tag = TALLY_TAG(TALLY_USER, 0),
        .quantizer = {ROWS, WIDTH, 2},
        .depth = 2,
        .spent = &spent
    };

    fill(x);
    TALLY_TRY(stage_boundary_open(&b, &arena));
    for (uint64_t i = 0; c->rank == 0 && i < 7; i++)
        TALLY_TRY(stage_boundary_send(&b, i, NULL, x, known));
    for (uint64_t i = 0; c->rank == 1 && i < 7; i++) {
        TALLY_TRY(stage_boundary_expect(&b, i));
        TALLY_TRY(stage_boundary_receive(&b, i, NULL, known, known));
    }
    TALLY_TRY(stage_boundary_flush(&b));
    stage_boundary_close(&b);
    return TALLY_OK;
}

/* Each message of 2 bits divides the error by 3. */
Test(stage_boundary, changes_converge_and_both_ends_agree)
{
    tally_real x[COUNT], known[2 * COUNT] = {0};

    fill(x);
    cr_assert_eq(tally_launch("sim:ranks=2", send_changes, known), TALLY_OK);
    cr_assert_arr_eq(known, known + COUNT, sizeof x);
    for (size_t i = 0; i < COUNT; i++)
        cr_assert_leq(fabs((double)(x[i] - known[i])), amplitude(i) / 2000);
}
