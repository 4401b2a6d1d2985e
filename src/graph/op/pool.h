/* pool.h — iterates over the positions of a pooling window. */

#ifndef TALLY_GRAPH_OP_POOL_H
#define TALLY_GRAPH_OP_POOL_H

#include "graph/op/each.h"
#include "graph/op/rows.h"
#include "kernels/conv/im2col.h"

/* One window: count[0] × count[1] taps that start at offset x of the input, with
 * strides step[].  Its output starts at offset y.  If it is `loose`, whole registers
 * may be read and written: the memory after its channels exists, and is written
 * later. */
typedef struct tally_pool_window {
    size_t x, y, channels;
    size_t count[2], step[2];
    bool loose;
} tally_pool_window;

/* How many values to read, and to write, from channel i on. */
static inline size_t tally_window_channels(const tally_pool_window *p, size_t i)
{
    return p->loose ? TALLY_LANES : p->channels - i;
}

/* Whether the windows cover every value of an image exactly once. */
static inline bool tally_sliding_tiles(const tally_sliding *s)
{
    for (int i = 0; i < 2; i++)
        if (s->size[i] != s->stride[i] || s->pad[i] > 0 || s->in[i] % s->size[i] > 0 ||
            (s->dilation[i] > 1 && s->size[i] > 1))
            return false;
    return true;
}

/* The fast path for windows that neither overlap nor reach the padding. */
TALLY_INLINE void tally_each_tile(const tally_sliding *s, size_t first, size_t end,
                                  const size_t count[2], const tally_call *context,
                                  void (*f)(const tally_call *context,
                                            tally_pool_window p))
{
    size_t down = s->in[0] / count[0], across = s->in[1] / count[1];
    size_t line = s->in[1] * s->channels;
    tally_pool_window p = {
        .channels = s->channels,
        .count = {count[0], count[1]   },
        .step = {line,     s->channels}
    };

    p.y = first * down * across * s->channels;
    for (size_t i = first * down; i < end * down; i++)
        for (size_t j = 0; j < across; j++, p.y += s->channels) {
            p.x = i * count[0] * line + j * count[1] * s->channels;
            p.loose = s->channels < TALLY_LANES &&
                      (across - j - 1) * s->channels >= TALLY_LANES;
            f(context, p);
        }
}

/* Calls f for each window in `rows` channels-last images. */
TALLY_INLINE void tally_each_window(const tally_sliding *s, size_t first, size_t end,
                                    const tally_call *context,
                                    void (*f)(const tally_call *context,
                                              tally_pool_window p))
{
    if (tally_sliding_tiles(s)) {
        if (s->size[0] == 2 && s->size[1] == 2) /* constants unroll the loops */
            tally_each_tile(s, first, end, (const size_t[]){2, 2}, context, f);
        else
            tally_each_tile(s, first, end, s->size, context, f);
        return;
    }
    size_t down = tally_sliding_out(s, 0), across = tally_sliding_out(s, 1);
    size_t line = s->in[1] * s->channels, top, left;
    tally_pool_window p = {
        .channels = s->channels,
        .step = {s->dilation[0] * line, s->dilation[1] * s->channels}
    };

    p.y = first * down * across * s->channels;
    for (size_t i = first * down; i < end * down; i++) {
        tally_span rows_seen = tally_sliding_taps(s, 0, i % down, &top);
        size_t at = (i / down * s->in[0] + top) * line + rows_seen.first * p.step[0];

        p.count[0] = rows_seen.count;
        for (size_t j = 0; j < across; j++, p.y += s->channels) {
            tally_span seen = tally_sliding_taps(s, 1, j, &left);

            p.count[1] = seen.count;
            p.x = at + left * s->channels + seen.first * p.step[1];
            f(context, p);
        }
    }
}

/* Sets the images [first, end) of result 0 to zero. */
static inline void tally_clear_images(const tally_call *c, size_t first, size_t end)
{
    const size_t each = c->y[0]->count / c->y[0]->shape.size[0];

    memset(c->y[0]->at + first * each, 0, (end - first) * each * sizeof *c->y[0]->at);
}

#endif
