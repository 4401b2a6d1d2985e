/* Operations that are large enough for threads agree with their definitions, and have the same
 * bits on any number of threads. */

#include "graph/graph.h"
#include "graph/op/affine.h"
#include "graph/op/attend.h"
#include "graph/op/op.h"
#include "kernels/gemm/gemm.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdlib.h>

/* Two blocks of sums, three threads, and a last strip of columns that is not whole. */
enum { ROWS = 1001, WIDTH = 139, VALUES = ROWS * WIDTH, WEIGHTS = (WIDTH + 1) * WIDTH };

enum { X, GAIN, MATRIX, OPERANDS };

typedef tally_node *kernel(tally_graph *g, tally_node *const *x);

static tally_node *layer_norm(tally_graph *g, tally_node *const *x)
{
    return tally_apply(g, &tally_op_layer_norm, &(double){1e-2}, 3,
                       (tally_node *[]){x[X], x[GAIN], x[GAIN]});
}

static tally_node *rms_norm(tally_graph *g, tally_node *const *x)
{
    return tally_rms_norm(g, x[X], x[GAIN], 1e-2);
}

static tally_node *linear_gelu(tally_graph *g, tally_node *const *x)
{
    return tally_affine(g, x[X], x[MATRIX], x[GAIN], true);
}

static tally_node *gelu_of_sum(tally_graph *g, tally_node *const *x)
{
    tally_node *sum = tally_add(g, x[X], x[GAIN]);

    return tally_apply(g, &tally_op_activation,
                       &(tally_activation){TALLY_ACTIVATION_GELU_TANH}, 1, &sum);
}

/* to <- y, then the gradients of <y, dy> / 32.  Matrix multiplications are in int16, whose
 * bits do not depend on the threads. */
static void run(kernel *f, bool by_definition, size_t threads, tally_real *to)
{
    tally_real *in = random_reals(1, VALUES), *w = random_reals(2, WEIGHTS);
    tally_real *dy = random_reals(3, VALUES);
    tally_graph *g = tally_graph_open(TALLY_TRAINS);

    tally_graph_compute_in(g, TALLY_COMPUTE_INT16);
    tally_node *dx[OPERANDS],
        *x[] = {tally_input(g, 0, 0, tally_rows_of(2, (size_t[]){1, WIDTH})),
                tally_input(g, 1, 0, tally_shape_of(1, (size_t[]){WIDTH})),
                tally_input(g, 1, WIDTH, tally_shape_of(2, (size_t[]){WIDTH, WIDTH}))};
    tally_graph_pass pass = {
        .count = {ROWS},
          .input = { in, w, dy}
    };
    tally_graph_plan *plan;

    tally_gemm_threads(threads);
    tally_node *y = by_definition ? tally_definition(g, f(g, x)) : f(g, x);

    tally_gradient(g, y, tally_times(g, tally_input(g, 2, 0, y->shape), 1.0 / 32),
                   OPERANDS, x, dx);
    tally_output(g, y, 0, 0);
    tally_output(g, dx[X], 0, VALUES);
    tally_output(g, dx[GAIN], 0, (size_t)2 * VALUES);
    tally_output(g, dx[MATRIX], 0, 2 * VALUES + WIDTH);
    pass.output[0] = to;
    expect_ok(tally_graph_plan_open(&plan, g, ROWS + 7));
    expect_ok(tally_graph_plan_run(plan, &pass));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
    free(in);
    free(w);
    free(dy);
}

Test(rows, large_operations_agree_with_their_definitions_on_any_threads)
{
    static const struct {
        const char *name;
        kernel *f;
        double tolerance;
    } cases[] = {
        {"layer_norm",  layer_norm,  1e-4},
        {"rms_norm",    rms_norm,    1e-4},
        {"linear_gelu", linear_gelu, 5e-3},
        {"gelu_of_sum", gelu_of_sum, 1e-4}
    };

    const size_t n = 2 * VALUES + WEIGHTS;
    tally_real *alone = random_reals(4, n), *other = random_reals(5, n);

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        run(cases[i].f, false, 1, alone);
        run(cases[i].f, true, 1, other);
        expect_alike(cases[i].name, alone, other, n, cases[i].tolerance);
        run(cases[i].f, false, 3, other);
        expect_same_bits(cases[i].name, other, alone, n);
    }
    free(alone);
    free(other);
}

/* to <- y and the gradient of <y, dy>, for packed sequences of 150, 3 and 97 tokens. */
enum {
    TOKENS = 250,
    HEADS = 4,
    KV_HEADS = 2,
    HEAD = 24,
    QKV = (HEADS + 2 * KV_HEADS) * HEAD
};

static void attend(tally_attend_options o, size_t threads, tally_real *to)
{
    tally_real *in = random_reals(1, TOKENS * QKV), *dy = random_reals(2, TOKENS * QKV);
    tally_real position[TOKENS];
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *dx, *x[] = {tally_input(g, 0, 0, tally_rows_of(2, (size_t[]){1, QKV})),
                            tally_input(g, 1, 0, tally_rows_of(1, (size_t[]){1}))};
    tally_graph_plan *plan;

    for (size_t i = 0; i < TOKENS; i++)
        position[i] = (tally_real)(i < 150 ? i : i < 153 ? i - 150 : i - 153);
    tally_gemm_threads(o.threads = threads);
    tally_node *y = tally_apply(g, &tally_op_attend, &o, 2, x);

    tally_gradient(g, y, tally_input(g, 2, 0, y->shape), 1, x, &dx);
    tally_output(g, y, 0, 0);
    tally_output(g, dx, 0, TOKENS * HEADS * HEAD);
    expect_ok(tally_graph_plan_open(&plan, g, TOKENS));
    expect_ok(tally_graph_plan_run(plan, &(tally_graph_pass){
                                             {TOKENS},
                                             {in,     position, dy},
                                             {to   }
    }));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
    free(in);
    free(dy);
}

Test(rows, attention_has_the_same_bits_when_its_heads_are_split)
{
    const tally_attend_options cases[] = {
        {HEADS,         .kv_heads = KV_HEADS, .longest = 150},
        { HEADS, .kv_heads = KV_HEADS, .longest = 300,                                       .window = 37, .cap = 2,
         .uses_fma = 1}
    };
    const size_t n = TOKENS * (HEADS * HEAD + QKV), threads[] = {3, 7, 32};
    tally_real *alone = random_reals(3, n);

    for (size_t i = 0; i < 6; i++) {
        tally_real *shared = random_reals(4, n);

        attend(cases[i / 3], 1, alone);
        attend(cases[i / 3], threads[i % 3], shared);
        expect_same_bits("attention", shared, alone, n);
        free(shared);
    }
    free(alone);
}
