/* first_rows.c — the first token of each packed sequence, or the transpose of that.
 *
 * Tokens are the samples of set 1 and sequences those of set 2.  Operands: x, and the position
 * of each token.  Options: 1 for the transpose, which gives the other tokens zeros. */

#include "graph/op/op.h"
#include "kernels/vector/arrays.h"

#include <assert.h>
#include <string.h>

static void shape(tally_graph *g, tally_node *y)
{
    (void)g;
    y->shape = y->x[0]->shape;
    y->shape.set = *(const size_t *)y->options ? 1 : 2;
}

static tally_status run(const tally_call *c)
{
    const bool transposed = *(const size_t *)c->options;
    const tally_values *positions = c->x[1], *tokens = transposed ? c->y[0] : c->x[0];
    const tally_values *firsts = transposed ? c->x[0] : c->y[0];
    const size_t width = positions->count ? tokens->count / positions->count : 0;
    const size_t bytes = width * sizeof(tally_real);

    if (transposed) tally_vector_zero(tokens->count, tokens->at);
    for (size_t i = 0, at = 0; i < positions->count; i++) {
        tally_real *token = tokens->at + i * width;

        if (positions->at[i] > 0) continue;
        assert(at < firsts->count);
        memcpy(transposed ? token : firsts->at + at,
               transposed ? firsts->at + at : token, bytes);
        at += width;
    }
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const size_t other = !*(const size_t *)y->options;

    dx[0] = tally_apply(g, &tally_op_first_rows, &other, 2,
                        (tally_node *[]){dy[0], y->x[1]});
}

const tally_operation tally_op_first_rows = {
    .about = {.name = "first_rows",
              .brief = "the first token of each packed sequence",
              .options_size = sizeof(size_t)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
