/* conv_view.c — index arithmetic, padding and weight packing for direct convolution.
 *
 *     y[i] = sum over k of w[k] x[i stride + k dilation - pad]
 *     dx[j] = sum over k of w[k] dy[(j + pad - k dilation) / stride]  if divisible
 *
 * Dumoulin and Visin, A guide to convolution arithmetic for deep learning, 2016,
 * arXiv:1603.07285.  Pixels that are a multiple of the stride apart read dy through the
 * same taps, so dx is one convolution of dy per phase of the stride. */

#include "kernels/conv/conv_view.h"

#include "kernels/gemm/bf16.h"
#include "kernels/machine/isa.h"

#include <string.h>

static const tally_bf16_loops *const tables[] = TALLY_EACH_ISA(&tally_bf16_table);

static const tally_bf16_loops *loops(void)
{
    return tables[tally_isa_best()];
}

/* ---- along one axis ---- */

static void map_x_axis(const tally_conv *c, int i, tally_conv_view *v)
{
    const tally_sliding *s = &c->x;

    v->in[i] = s->in[i];
    v->at[i] = s->pad[i];
    v->frame[i] = s->in[i] + 2 * s->pad[i];
    v->taps[i] = (tally_conv_taps){s->size[i], 0, 1};
    v->loops.positions[i] = tally_sliding_out(s, i);
    v->loops.x[i] = s->stride[i];
    v->loops.y[i] = 1;
    v->loops.run[i] = s->dilation[i];
}

/* Pixel j reads dy at (j + pad) / stride at most, and `back` earlier through the last
 * tap. */
static void pad_dy(const tally_sliding *s, int i, tally_conv_view *v)
{
    size_t back = (s->size[i] - 1) * s->dilation[i] / s->stride[i];
    size_t least = s->pad[i] / s->stride[i];
    size_t end = (s->in[i] - 1 + s->pad[i]) / s->stride[i] + 1;

    v->in[i] = tally_sliding_out(s, i);
    v->at[i] = back > least ? back - least : 0;
    v->frame[i] = v->at[i] + (end > v->in[i] ? end : v->in[i]);
}

/* Selects the taps k for which j + pad - k dilation is a multiple of the stride, in
 * reverse order, since the last tap reads the first row.  Returns that row for pixel
 * `first`. */
static size_t map_dy_axis(const tally_conv *c, int i, size_t first, tally_conv_view *v)
{
    size_t stride = c->x.stride[i], dilation = c->x.dilation[i], size = c->x.size[i];
    size_t position = first + c->x.pad[i], tap = 0, next = 1;

    pad_dy(&c->x, i, v);
    v->loops.positions[i] = (c->x.in[i] - first + stride - 1) / stride;
    v->loops.x[i] = 1;
    v->loops.y[i] = stride;
    while (tap < size && tap * dilation % stride != position % stride)
        tap++;
    if (tap == size) return 0; /* no tap contributes */
    while (next * dilation % stride != 0)
        next++;
    size_t count = (size - tap + next - 1) / next, last = tap + (count - 1) * next;

    v->taps[i] = (tally_conv_taps){count, last, -next};
    v->loops.run[i] = next * dilation / stride;
    return v->at[i] + position / stride - last * dilation / stride;
}

/* ---- both axes ---- */

/* Converts strides from rows and columns to values.  A pixel has `channels` values in
 * the frame and `outs` in the output, whose rows have `width` positions. */
static void count_values(const tally_conv *c, size_t outs, size_t width,
                         tally_conv_view *v)
{
    tally_direct *d = &v->loops;
    size_t line = v->frame[1] * v->channels;
    bool joined = c->groups == 1 && d->run[1] == 1; /* adjacent taps form one run */

    v->reads = v->channels / c->groups;
    d->length = joined ? v->taps[1].count * v->reads : v->reads;
    d->runs[0] = v->taps[0].count;
    d->runs[1] = joined ? 1 : v->taps[1].count;
    d->outs = outs / c->groups;
    d->panel = d->runs[0] * d->runs[1] * d->length * TALLY_PANEL;
    v->fused = 1;
    v->move = d->x[0];
    v->reach = d->run[0];
    d->x[0] *= line;
    d->run[0] *= line;
    d->x[1] *= v->channels;
    d->run[1] *= v->channels;
    d->y[0] *= width * outs;
    d->y[1] *= outs;
}

tally_conv_view tally_conv_view_x(const tally_conv *c)
{
    tally_conv_view v = {.channels = c->x.channels};

    for (int i = 0; i < 2; i++)
        map_x_axis(c, i, &v);
    count_values(c, c->out, v.loops.positions[1], &v);
    v.read = c->x.size[0] * c->x.size[1];
    v.write = tally_conv_fan_in(c);
    return v;
}

tally_conv_view tally_conv_view_dy(const tally_conv *c, const size_t first[2])
{
    tally_conv_view v = {.channels = c->out};
    size_t start[2];

    for (int i = 0; i < 2; i++)
        start[i] = map_dy_axis(c, i, first[i], &v);
    v.top = start[0];
    v.x = (start[0] * v.frame[1] + start[1]) * v.channels;
    v.y = (first[0] * c->x.in[1] + first[1]) * c->x.channels;
    count_values(c, c->x.channels, c->x.in[1], &v);
    v.read = tally_conv_fan_in(c);
    v.write = c->x.size[0] * c->x.size[1];
    return v;
}

size_t tally_conv_uniform_rows(const tally_conv_view *v, size_t line, tally_span *runs)
{
    size_t all = v->loops.runs[0], top = v->top + line * v->move;
    size_t begin = v->at[0], end = begin + v->in[0];

    *runs = (tally_span){0, all};
    if (all == 0) return v->loops.positions[0] - line;
    size_t last = top + (all - 1) * v->reach;

    if (top >= begin &&
        last < end) { /* no padding is read from here to the bottom edge */
        size_t more = (end - 1 - last) / v->move, left = v->loops.positions[0] - line;

        return more + 1 < left ? more + 1 : left;
    }
    if (top < begin) runs->first = (begin - top + v->reach - 1) / v->reach;
    size_t past = top < end ? (end - top + v->reach - 1) / v->reach : 0;

    if (past > all) past = all;
    runs->count = past > runs->first ? past - runs->first : 0;
    return 1;
}

/* ---- images ---- */

bool tally_conv_pair(const tally_conv *c, tally_conv_view *v)
{
    tally_direct *d = &v->loops;

    if (c->groups > 1 || v->channels % 2 > 0 || sizeof(tally_real) > sizeof(float))
        return false;
    v->form = TALLY_CONV_PAIRED;
    v->x /= 2;
    d->length /= 2;
    d->panel /= 2;
    for (int i = 0; i < 2; i++) {
        d->x[i] /= 2;
        d->run[i] /= 2;
    }
    return true;
}

void tally_conv_fuse_positions(const tally_conv *c, size_t lanes, tally_conv_view *v)
{
    tally_direct *d = &v->loops;
    size_t n = lanes / d->outs;

    if (c->groups > 1 || d->runs[1] != 1 || d->y[1] != d->outs || d->x[1] >= d->length)
        return;
    while (n > 1 && d->positions[1] % n > 0)
        n--;
    if (n < 2) return;
    v->fused = n;
    d->length += (n - 1) * d->x[1];
    d->panel = d->runs[0] * d->length * TALLY_PANEL;
    d->positions[1] /= n;
    d->x[1] *= n;
    d->y[1] *= n;
    d->outs *= n;
}

size_t tally_conv_padded_size(const tally_conv_view *v)
{
    return v->frame[0] * v->frame[1] * v->channels;
}

static bool needs_copy(const tally_conv_view *v)
{
    return v->form != TALLY_CONV_PLAIN || v->frame[0] != v->in[0] ||
           v->frame[1] != v->in[1];
}

void tally_conv_clear_padding(const tally_conv_view *v, tally_real *frame)
{
    if (needs_copy(v)) memset(frame, 0, tally_conv_padded_size(v) * sizeof *frame);
}

const tally_real *tally_conv_pad(const tally_conv_view *v, const tally_real *x,
                                 tally_real *frame)
{
    size_t line = v->in[1] * v->channels;
    void *all = frame;

    if (!needs_copy(v)) return x;
    for (size_t i = 0; i < v->in[0]; i++) {
        size_t to = ((v->at[0] + i) * v->frame[1] + v->at[1]) * v->channels;

        if (v->form == TALLY_CONV_PLAIN)
            memcpy(frame + to, x + i * line, line * sizeof *x);
        else if (v->form == TALLY_CONV_ROUNDED)
            tally_bf16_rounded(x + i * line, line, frame + to);
        else
            loops()->to_bf16(x + i * line, line, (uint16_t *)all + to);
    }
    return frame;
}

/* ---- weights ---- */

size_t tally_conv_panels(const tally_conv_view *v, size_t groups)
{
    return groups * ((v->loops.outs + TALLY_PANEL - 1) / TALLY_PANEL) * v->loops.panel;
}

/* Calls copy(from, to, weight, position) for each weight and its position in the
 * panels, for fused position `which`. */
static inline void each_weight(const tally_conv *c, const tally_conv_view *v,
                               size_t which, const tally_real *from, tally_real *to,
                               void (*copy)(const tally_real *from, tally_real *to,
                                            size_t weight, size_t position))
{
    const tally_conv_taps *down = &v->taps[0], *across = &v->taps[1];
    size_t groups = c->groups, outs = v->loops.outs / v->fused;
    size_t apart = v->loops.x[1] / v->fused * TALLY_PANEL,
           position = which * (apart + outs);
    size_t group = c->out / groups * tally_conv_fan_in(c);

    for (size_t g = 0; g < groups; g++)
        for (size_t o = 0; o < outs; o += TALLY_PANEL)
            for (size_t i = 0; i < down->count * across->count; i++) {
                size_t line = down->first + i / across->count * down->next;
                size_t column = across->first + i % across->count * across->next;
                size_t tap = g * group + line * c->x.size[1] + column;

                for (size_t r = 0; r < v->reads; r++, position += TALLY_PANEL)
                    for (size_t k = o; k < outs && k < o + TALLY_PANEL; k++)
                        copy(from, to, tap + r * v->read + k * v->write,
                             position + k - o);
                if ((i + 1) % across->count == 0) position += (v->fused - 1) * apart;
            }
}

static inline void pack_one(const tally_real *w, tally_real *panels, size_t weight,
                            size_t position)
{
    panels[position] = w[weight];
}

static inline void unpack_one(const tally_real *panels, tally_real *w, size_t weight,
                              size_t position)
{
    w[weight] += panels[position];
}

/* Packs each two rows of a panel into one row of bf16 pairs, in place. */
static void join_pairs(tally_real *panels, size_t values)
{
    for (size_t i = 0; i < values / 2; i++) {
        size_t from = i / TALLY_PANEL * 2 * TALLY_PANEL + i % TALLY_PANEL;
        uint32_t lower, upper;

        memcpy(&lower, panels + from, sizeof lower);
        memcpy(&upper, panels + from + TALLY_PANEL, sizeof upper);
        upper = (upper & 0xffff0000) | lower >> 16;
        memcpy(panels + i, &upper, sizeof upper);
    }
}

void tally_conv_pack(const tally_conv *c, const tally_conv_view *v, const tally_real *w,
                     tally_real *panels)
{
    bool paired = v->form == TALLY_CONV_PAIRED;
    size_t values = tally_conv_panels(v, c->groups) * (paired ? 2 : 1);

    memset(panels, 0, values * sizeof *panels);
    for (size_t i = 0; i < v->fused; i++)
        each_weight(c, v, i, w, panels, pack_one);
    if (v->form != TALLY_CONV_PLAIN) tally_bf16_rounded(panels, values, panels);
    if (paired) join_pairs(panels, values);
}

void tally_conv_unpack(const tally_conv *c, const tally_conv_view *v,
                       const tally_real *panels, tally_real *w)
{
    memset(w, 0, c->out * tally_conv_fan_in(c) * sizeof *w);
    for (size_t i = 0; i < v->fused; i++)
        each_weight(c, v, i, panels, w, unpack_one);
}
