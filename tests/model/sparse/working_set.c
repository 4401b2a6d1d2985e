/* working_set.c — row sets, and passes over them against those over dense samples. */

#include "model/sparse/working_set.h"

#include "kernels/random/random.h"
#include "model/net.h"
#include "optim/optimizer/rule.h"
#include "optim/rows/row_update.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <math.h>
#include <stdio.h>

enum { SAMPLES = 11, FEATURES = 60, CLASSES = 3, LENGTH_MAX = 8192 };

static uint32_t draw(uint64_t stream, size_t i)
{
    uint64_t bits;

    tally_random_run(1, TALLY_FOR_WEIGHTS, stream, i, 1, &bits);
    return (uint32_t)(bits >> 33);
}

static void expect_near(const tally_real *a, const tally_real *b, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!(fabs((double)(a[i] - b[i])) < 1e-5))
            cr_fatal("value %zu: %g and %g", i, (double)a[i], (double)b[i]);
}

Test(row_set, collects_each_row_once)
{
    tally_row_set set = {.width = 2};
    uint32_t row[700], index[700];

    for (size_t n = 0; n < 700; n += 1 + n / 8) {
        bool is_right = true;

        for (size_t i = 0; i < n; i++)
            row[i] = index[i] = draw(0, draw(n, i) % n) >> n % 31;
        expect_ok(tally_row_set_collect(&set, index, n));
        for (size_t i = 0; i < n; i++)
            is_right &= index[i] < set.count && set.row[index[i]] == row[i];
        for (size_t i = 0; i < set.count; i++)
            for (size_t k = 0; k < i; k++)
                is_right &= set.row[k] != set.row[i];
        cr_assert(is_right, "%zu indices", n);
    }
    tally_row_set_close(&set);
}

static tally_status keep_batch(void *context, tally_objective *f, const tally_real *w,
                               bool training, const tally_batch *batch)
{
    (void)context, (void)f, (void)w, (void)training;
    cr_assert(batch->x != NULL);
    return TALLY_OK;
}

static void check_passes(tally_objective *f, size_t width)
{
    static const uint64_t rows[SAMPLES] = {3, 1, 4, 0, 5, 9, 2, 6, 8, 7, 10};
    static tally_real w[LENGTH_MAX], packed[LENGTH_MAX], g[2][LENGTH_MAX],
        product[2][LENGTH_MAX];
    const tally_samples s = {TALLY_TRAIN, rows, SAMPLES, 1.0 / SAMPLES};
    const size_t table = FEATURES * width, length = f->layout.length;
    tally_real logits[2][SAMPLES * CLASSES];
    tally_working_set ws = {0};
    tally_score score = {0};

    expect_ok(f->ops->init(f, 5, w));
    for (size_t row = 0; row < FEATURES; row++)
        tally_net_init_rows(f, 5, row, 1, packed + row * width);
    expect_ok(tally_net_init_dense(f, 5, packed + table));
    expect_near(w, packed, length);

    memset(packed, 0, sizeof packed);
    expect_ok(tally_working_set_load(&ws, f, s));
    cr_assert(ws.rows.count < FEATURES);
    tally_rows_gather(w, width, ws.rows.row, ws.rows.count, ws.weights);
    expect_ok(tally_working_set_value(&ws, f, w + table, logits[0], &score));
    expect_ok(tally_working_set_gradient(&ws, f, w + table, packed + table, &score));
    tally_rows_scatter(ws.rows.value, width, ws.rows.row, ws.rows.count, packed);
    tally_working_set_close(&ws);
    for (size_t i = 0; i < 2; i++) {
        expect_ok(f->ops->gradient(f, w, s, g[i], (tally_listener){0}, &score));
        expect_near(g[i], packed, length);
        expect_ok(tally_hessian_product(f, w, s, w, product[i]));
        expect_ok(tally_net_outputs(f, w, s, tally_net_of(f)->count, logits[1]));
        expect_near(logits[0], logits[1], (size_t)SAMPLES * CLASSES);
        tally_net_set_hook(f, (tally_batch_hook){keep_batch}); /* makes batches dense */
    }
    expect_near(product[0], product[1], length);
}

Test(working_set, computes_what_dense_batches_give)
{
    static const size_t widths[] = {1, 2, 3, 16, 63, 115};
    tally_real x[SAMPLES * FEATURES] = {0};
    int32_t label[SAMPLES];
    memory_samples samples = {SAMPLES, FEATURES, CLASSES, x, label};
    const tally_source source = memory_source(&samples);
    char spec[80];

    for (size_t i = 0; i < SAMPLES; i++) {
        label[i] = (int32_t)(i % CLASSES);
        for (size_t k = 0; k < i; k++)
            x[i * FEATURES + draw(i, k) % FEATURES] = (tally_real)(k + 1) / 4;
    }
    for (size_t i = 0; i < sizeof widths / sizeof *widths; i++) {
        tally_objective f;

        snprintf(spec, sizeof spec, "mlp:sparse=true,dropout=0.2,hidden=%zux4",
                 widths[i]);
        expect_ok(tally_net_open(&f, spec, "cross_entropy", &source, 4));
        check_passes(&f, widths[i]);
        tally_objective_close(&f);
    }
}

Test(row_update, is_the_dense_update_of_the_touched_rows)
{
    static tally_real w[LENGTH_MAX], expected[LENGTH_MAX], g[LENGTH_MAX];
    const tally_step t = {.number = 1, .rate = 0.1};

    for (size_t width = 1; width < 3000; width *= 3) {
        const size_t rows = LENGTH_MAX / width;
        tally_row_set set = {.width = width};
        tally_layout layout = {0};
        tally_rule sparse, dense;

        expect_ok(tally_layout_add(&layout, "table", TALLY_WEIGHT, 2,
                                   (size_t[]){rows, width}));
        expect_ok(tally_rule_open(&sparse, "adagrad:initial=1,decay=0.5", &layout));
        expect_ok(tally_rule_open(&dense, "adagrad:initial=1,decay=0.5", &layout));
        expect_ok(tally_row_set_resize(&set, rows / 2));
        for (size_t i = 0; i < LENGTH_MAX; i++)
            w[i] = expected[i] = g[i] = (tally_real)(draw(width, i) % 100) / 100;
        for (size_t i = 0; i < set.count; i++) {
            set.row[i] = (uint32_t)(rows - 1 - 2 * i);
            expect_ok(tally_rule_apply(&dense, &t,
                                       (tally_span){set.row[i] * width, width},
                                       expected, (tally_view){g}, NULL));
        }
        tally_rows_gather(g, width, set.row, set.count, set.value);
        expect_ok(tally_rule_apply_rows(&sparse, &t, &set, w));
        expect_near(w, expected, LENGTH_MAX);
        expect_near(sparse.state.at[0], dense.state.at[0], layout.length);
        tally_rule_close(&sparse);
        tally_rule_close(&dense);
        tally_row_set_close(&set);
        tally_layout_close(&layout);
    }
}
