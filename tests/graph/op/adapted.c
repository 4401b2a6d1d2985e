/* Multiplication by a frozen matrix with an adapter, against its definition in plain operations. */

#include "graph/op/frozen.h"
#include "kernels/bits/half.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

typedef struct sizes {
    size_t tokens, in, out, rank;
} sizes;

static tally_node *matrix(tally_graph *g, size_t *offset, size_t rows, size_t columns)
{
    const size_t first = *offset;

    *offset += rows * columns;
    return tally_input(g, 0, first, tally_shape_of(2, (size_t[]){rows, columns}));
}

/* v has x, A and B; gradient gets theirs, of the sum of tanh(y).  Without `stored`, W follows
 * in v.  A square W gets a residual connection, whose gradient is also a factor. */
static void differentiate(sizes s, const tally_real *v, const tally_frozen *stored,
                          tally_real *gradient)
{
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *at[3] = {tally_input(g, 0, 0, tally_rows_of(1, &s.in))}, *d[3], *y;
    size_t offset = s.tokens * s.in;
    tally_graph_plan *plan;

    at[1] = matrix(g, &offset, s.rank, s.in);
    at[2] = matrix(g, &offset, s.out, s.rank);
    tally_node *x = s.rank % 2 ? at[0]
                               : tally_apply(g, &tally_op_swiglu, NULL, 2,
                                             (tally_node *[]){at[0], at[0]});

    if (stored) {
        tally_node *parts[] = {tally_apply(g, &tally_op_frozen, stored, 0, NULL), at[1],
                               at[2]};

        y = tally_matmul_nt(g, x,
                            tally_apply(g, &tally_op_adapted,
                                        &(tally_adapted_options){0.5, 0.75}, 3, parts));
    } else {
        tally_node *u = tally_matmul_nt(g, tally_mask(g, x, 0.75, 1), at[1]);

        y = tally_add(g, tally_matmul_nt(g, x, matrix(g, &offset, s.out, s.in)),
                      tally_times(g, tally_matmul_nt(g, u, at[2]), 0.5));
    }
    if (s.in == s.out) y = tally_add(g, y, x);
    tally_gradient(g, tally_sum_over(g, tally_tanh(g, y), TALLY_ALL), NULL, 3, at, d);
    tally_output(g, d[0], 1, 0);
    tally_output(g, d[1], 1, s.tokens * s.in);
    tally_output(g, d[2], 1, (s.tokens + s.rank) * s.in);
    expect_ok(tally_graph_plan_open(&plan, g, s.tokens));
    expect_ok(tally_graph_plan_run(plan, &(tally_graph_pass){
                                             {s.tokens},
                                             {    v       },
                                             { NULL,        gradient}
    }));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
}

static void compare(sizes s, bool transposed)
{
    const size_t n = (s.tokens + s.rank) * s.in + s.out * s.rank,
                 weights = s.in * s.out;
    tally_real *v = calloc(3 * n + weights, sizeof *v), *found = v + n + weights,
               *expected = found + n;
    uint16_t *halves = calloc(weights, sizeof *halves);
    const tally_frozen stored = {halves, TALLY_STORED_BF16, transposed,
                                 tally_shape_of(2, (size_t[]){s.out, s.in})};

    for (size_t i = 0; i < n + weights; i++)
        v[i] = (tally_real)((double)(i * i % 61) - 30) / 128; /* exact in bfloat16 */
    for (size_t i = 0; i < weights; i++)
        halves[transposed ? i % s.in * s.out + i / s.in : i] =
            tally_bf16_from_float((float)v[n + i]);
    differentiate(s, v, &stored, found);
    differentiate(s, v, NULL, expected);
    for (size_t i = 0; i < n; i++)
        cr_assert(fabs((double)(found[i] - expected[i])) <
                      1e-4 * (1 + fabs((double)expected[i])),
                  "%zu tokens, rank %zu: value %zu is %g, expected %g", s.tokens,
                  s.rank, i, (double)found[i], (double)expected[i]);
    free(halves);
    free(v);
}

Test(adapted, matrices_have_the_gradients_of_their_definition)
{
    const sizes all[] = {
        {1,   5,   7,   1 },
        {19,  37,  37,  3 },
        {16,  16,  3,   16},
        {45,  70,  33,  8 },
        {33,  24,  24,  20},
        {301, 250, 290, 12}
    };

    for (size_t i = 0; i < 2 * sizeof all / sizeof *all; i++) {
        tally_gemm_threads(i % 2 ? 32 : 1);
        compare(all[i / 2], i % 2);
    }
}
