/* Weights are packed once for all micro-batches of a gradient, and never used after it. */

#include "kernels/gemm/bf16.h"

#include "tally/model.h"

#include "graph/plan.h"
#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS = 7, BATCH = 3, FEATURES = 20, PLACES = 4 };

typedef struct bench {
    const char *model;
    size_t classes;
    bool text;
    size_t matrices, backward; /* those that are also multiplied in the backward pass */
} bench;

/* The large vocabulary takes output_loss.c. */
static const bench benches[] = {
    {"mlp:hidden=70x33",                      4,    false, 3, 2},
    {"transformer:layers=1,heads=2,width=16", 5,    true,  5, 5},
    {"transformer:layers=1,heads=2,width=16", 4096, true,  5, 5},
};

static const uint64_t rows[ROWS] = {0, 1, 2, 3, 4, 5, 6};

/* g <- the gradient of some rows.  Returns the number of packings. */
static size_t differentiate(tally_objective *f, const tally_real *w, size_t first,
                            size_t count, tally_real *g)
{
    const tally_samples s = {
        .rows = rows + first, .count = count, .weight = 1.0 / ROWS};
    const size_t before = tally_bf16_packings();

    expect_ok(f->ops->gradient(f, w, s, g, (tally_listener){0}, &(tally_score){0}));
    return tally_bf16_packings() - before;
}

/* The reference is the sum of single micro-batches, which keep nothing. */
static void check_gradient(const bench *b, tally_objective *f, tally_objective *single,
                           const tally_real *w)
{
    const size_t n = f->layout.length;
    tally_real *g = calloc(3 * n, sizeof *g), *part = g + n, *sum = part + n;
    size_t wrong = 0;

    cr_expect(eq(sz, differentiate(f, w, 0, ROWS, g),
                 b->matrices + (tally_bf16_uses_panels() ? b->backward : 0)));
    for (size_t first = 0; first < ROWS; first += BATCH) {
        differentiate(single, w, first, first + BATCH > ROWS ? ROWS - first : BATCH,
                      part);
        for (size_t i = 0; i < n; i++)
            sum[i] += part[i];
    }
    for (size_t i = 0; i < n; i++)
        wrong += !(g[i] == sum[i]);
    cr_expect(wrong == 0, "%s: %zu of %zu values differ", b->model, wrong, n);
    free(g);
}

static void check(const bench *b)
{
    tally_real *x = random_reals(1, ROWS * FEATURES);
    int32_t label[ROWS * PLACES];
    tally_objective f, single;

    for (size_t i = 0; i < ROWS * PLACES; i++) {
        label[i] = (int32_t)(i * i / 7 % b->classes);
        if (b->text) x[i] = (tally_real)(i % b->classes);
    }
    memory_samples samples = {ROWS,  b->text ? PLACES : FEATURES, b->classes, x,
                              label, b->text ? PLACES : 0};
    tally_source source = memory_source(&samples);

    expect_ok(tally_net_open_in(&f, "bf16", b->model, "cross_entropy", &source, BATCH));
    expect_ok(
        tally_net_open_in(&single, "bf16", b->model, "cross_entropy", &source, BATCH));
    tally_real *w = random_reals(2, 2 * f.layout.length), *other = w + f.layout.length;

    for (uint64_t seed = 1; seed <= 3; seed++) {
        tally_real *at = seed < 3 ? w : other; /* new values, then a new address */

        expect_ok(f.ops->init(&f, seed, at));
        check_gradient(b, &f, &single, at);
    }
    tally_objective_close(&f);
    tally_objective_close(&single);
    free(w);
    free(x);
}

Test(bf16, each_gradient_packs_its_own_weights_once)
{
    for (size_t i = 0; i < sizeof benches / sizeof *benches; i++)
        check(&benches[i]);
}

/* A program's own plan may change any input between passes, also those that add. */
Test(bf16, a_plan_keeps_a_copy_only_while_it_is_told_to)
{
    tally_real x[] = {1, 2}, w[] = {3, 4}, y = 0;
    tally_graph_pass pass = {
        .count = {1},
          .input = {x, w},
          .output = {&y},
          .adds = true
    };
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_graph_plan *plan;

    tally_graph_compute_in(g, TALLY_COMPUTE_BF16);
    tally_node *a = tally_input(g, 0, 0, tally_rows_of(1, (size_t[]){2}));
    tally_node *b = tally_input(g, 1, 0, tally_shape_of(2, (size_t[]){1, 2}));

    tally_output(g, tally_matmul_nt(g, a, b), 0, 0);
    expect_ok(tally_graph_plan_open(&plan, g, 1));
    for (int i = 0; i < 6; i++) {
        static const unsigned slots[] = {0, 0, 2, 2, 0, 2};
        static const int packed_in[] = {0, 1, 2, 2, 4, 5};

        tally_graph_plan_reuse(plan, slots[i]);
        w[0] = (tally_real)i;
        y = 0;
        expect_ok(tally_graph_plan_run(plan, &pass));
        cr_expect(y == (tally_real)(packed_in[i] + 8), "pass %d", i);
        for (size_t k = 0; i < 2 && k < plan->array_count; k++)
            cr_expect(plan->arrays[k].packed[0].at == NULL);
    }
    tally_graph_plan_close(plan);
    tally_graph_close(g);
}
