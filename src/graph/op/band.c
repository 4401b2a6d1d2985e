/* band.c — multiplication by a band matrix over packed tokens, in each head.
 *
 * Token i is paired with the tokens j = i + ahead - d of its sequence, for d < width:
 *
 *     scores      y[i][d] = <a[i], b[j]>, or 0 without such a pair
 *     mix         y[i] = sum over d of a[i][d] b[j]
 *     mix back    y[j] = sum over i of a[i][d] b[i]
 *
 * The three forms are closed under differentiation; they define packed attention.
 * Operands: a and b, tokens × 1 × heads × values, and the positions. */

#include "graph/graph.h"
#include "graph/op/across.h"
#include "graph/op/rows.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_band_options *o = y->options;
    const tally_shape *a = &y->x[0]->shape, *b = &y->x[1]->shape;
    tally_shape band = *b;

    band.size[3] = o->width;
    if (b->count != 4 || b->size[0] * b->size[1] != 1 ||
        !tally_shape_equal(a, o->form == TALLY_BAND_SCORES ? b : &band))
        tally_graph_refuse_pair(g, "cannot be multiplied in a band by", a, b);
    y->shape = o->form == TALLY_BAND_SCORES ? band : *b;
}

static void add_scaled(tally_real factor, const tally_real *restrict x, size_t n,
                       tally_real *restrict y)
{
    for (size_t k = 0; k < n; k++)
        y[k] += factor * x[k];
}

static bool is_in_sequence(const tally_values *positions, size_t token, size_t other)
{
    return other < positions->count &&
           (size_t)positions->at[other] + token == (size_t)positions->at[token] + other;
}

static void multiply_heads(const tally_call *c, size_t first, size_t end)
{
    const tally_band_options *o = c->options;
    const size_t heads = c->x[1]->shape.size[2], n = c->x[1]->shape.size[3];
    const tally_real *a = c->x[0]->at, *b = c->x[1]->at;
    tally_real *y = c->y[0]->at;

    for (size_t k = 0; k < c->x[2]->count * (end - first); k++) {
        const size_t token = k / (end - first), head = first + k % (end - first);
        const size_t i = token * heads + head;

        for (size_t d = 0; d < o->width; d++) {
            const size_t other = token + o->ahead - d; /* may wrap */
            const size_t j = other * heads + head, pair = i * o->width + d;

            if (!is_in_sequence(c->x[2], token, other)) continue;
            if (o->form == TALLY_BAND_SCORES)
                y[pair] = tally_sum_across(a + i * n, b + j * n, n);
            else if (o->form == TALLY_BAND_MIX)
                add_scaled(a[pair], b + j * n, n, y + i * n);
            else
                add_scaled(a[pair], b + i * n, n, y + j * n);
        }
    }
}

static tally_status run(const tally_call *c)
{
    tally_vector_zero(c->y[0]->count, c->y[0]->at);
    return tally_share_items(c, c->x[1]->shape.size[2], multiply_heads);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_band_options *o = y->options;
    const tally_band_options scores = {TALLY_BAND_SCORES, o->width, o->ahead};
    const tally_band_options mix = {TALLY_BAND_MIX, o->width, o->ahead};
    const tally_band_options back = {TALLY_BAND_MIX_BACK, o->width, o->ahead};
    tally_node *a = y->x[0], *b = y->x[1], *positions = y->x[2];

    if (o->form == TALLY_BAND_SCORES) {
        dx[0] = tally_band(g, mix, dy[0], b, positions);
        dx[1] = tally_band(g, back, dy[0], a, positions);
    } else if (o->form == TALLY_BAND_MIX) {
        dx[0] = tally_band(g, scores, dy[0], b, positions);
        dx[1] = tally_band(g, back, a, dy[0], positions);
    } else {
        dx[0] = tally_band(g, scores, b, dy[0], positions);
        dx[1] = tally_band(g, mix, a, dy[0], positions);
    }
}

const tally_operation tally_op_band = {
    .about = {.name = "band",
              .brief = "band matrix multiplication over packed tokens",
              .options_size = sizeof(tally_band_options)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
};
