/* conv.c — direct convolution and its gradients.
 *
 *     y[i] = sum over k of w[k] x[i + k],  dw[k] = sum over i of dy[i] x[i + k]
 *     dx[j] = sum over k of w[k] dy[j - k]
 *
 * The loops of kernels/conv/direct.h process one image at a time, which stays in the
 * cache.  If the convolution pads, the image is first copied into a zero-padded frame.
 * Weights are packed into the panels of direct.h once per call.
 *
 * 3 x 3 kernels over many channels use kernels/conv/winograd.c, and other large ones lowered.c.
 *
 * Threads split the images, or bands of their rows if there are too few.  Their dw are added in a fixed order.
 * In reproducible mode the parts of dw follow from the shape, and the threads take them in rounds. */

#include "kernels/conv/conv.h"

#include "base/scalar.h"
#include "kernels/conv/conv_view.h"
#include "kernels/conv/lowered.h"
#include "kernels/conv/winograd.h"
#include "kernels/gemm/bf16.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/reproducible.h"
#include "kernels/machine/team.h"
#include "kernels/vector/arrays.h"

#include <string.h>

enum {
    LINE = 16, /* maximum values per cache line */
    VIEWS = 4, /* views of dy per pass: all four of stride 2 */
    REPRODUCIBLE_LANES = 8,
    MIN_PART_POSITIONS = 1024,   /* that repay unpacking and adding a part's dw */
    PARALLEL_THRESHOLD = 1 << 20 /* multiplications that repay waking a thread */
};

static const tally_direct_table *const tables[] = TALLY_EACH_ISA(&tally_direct_loops);
static const tally_direct_table *const bf16_tables[] =
    TALLY_EACH_ISA(&tally_direct_bf16);
static const tally_conv_method *const winograds[] =
    TALLY_EACH_ISA(&tally_winograd_loops);

static const tally_conv_method *const wide_winograds[] =
    TALLY_EACH_ISA(&tally_winograd_wide);

static tally_isa isa(void)
{
    return tally_fma_isa(tally_isa_best());
}

/* The first that suits the shape; NULL: direct convolution. */
static const tally_conv_method *method_of(const tally_conv *c)
{
    const tally_conv_method *const methods[] = {winograds[isa()], wide_winograds[isa()],
                                                &tally_conv_lowered};

    for (size_t i = 0; i < sizeof methods / sizeof(tally_conv_method *); i++)
        if (methods[i]->workspace(c) > 0) return methods[i];
    return NULL;
}

/* Values per input image. */
static size_t count_in(const tally_conv *c)
{
    return c->x.in[0] * c->x.in[1] * c->x.channels;
}

static size_t count_out(const tally_conv *c)
{
    return tally_sliding_out(&c->x, 0) * tally_sliding_out(&c->x, 1) * c->out;
}

static size_t count_weights(const tally_conv *c)
{
    return c->out * tally_conv_fan_in(c);
}

/* ---- scratch ---- */

/* Per thread: a padded image and its bf16 pairs; packed weights and bias; partial
 * gradients; one image of dy rounded to bf16. */
typedef struct scratch {
    tally_real *image, *words, *panels, *bias, *gradients, *dy;
    tally_conv_mode form;
    size_t band, bands; /* the thread's share of the rows of each image */
} scratch;

static tally_span band_of(const scratch *s, size_t rows)
{
    const size_t first = rows * s->band / s->bands;

    return (tally_span){first, rows * (s->band + 1) / s->bands - first};
}

/* Returns the size of one thread's scratch, in values.  The panels for dx need at most
 * the weights of all taps, with the input channels as outputs. */
static size_t lay_out_scratch(const tally_conv *c, tally_real *workspace, scratch *s)
{
    tally_conv_view x = tally_conv_view_x(c);
    tally_conv_view dy = tally_conv_view_dy(c, (size_t[]){0, 0});
    size_t image = tally_round_up(
        tally_max(tally_conv_padded_size(&x), tally_conv_padded_size(&dy)), LINE);
    size_t outs = c->out / c->groups, channels = c->x.channels / c->groups;
    size_t panels = tally_max(tally_conv_panels(&x, c->groups),
                              c->out * c->x.size[0] * c->x.size[1] *
                                  tally_round_up(channels, TALLY_PANEL));
    /* Fused positions read up to one panel of extra columns. */
    if (outs <= TALLY_PANEL / 2 || channels <= TALLY_PANEL / 2)
        panels +=
            c->x.size[0] * tally_max(x.loops.x[1], c->out) * TALLY_PANEL * TALLY_PANEL;
    size_t bias = c->groups * tally_round_up(outs, TALLY_PANEL);
    size_t gradients = tally_round_up(count_weights(c) + c->out, LINE);

    if (s) {
        s->image = workspace;
        s->words = s->image + image;
        s->panels = s->words + image;
        s->bias = s->panels + panels;
        s->gradients = s->bias + bias;
        s->dy = s->gradients + gradients;
    }
    return 2 * image + panels + bias + gradients + tally_round_up(count_out(c), LINE);
}

size_t tally_conv_workspace(const tally_conv *c)
{
    const tally_conv_method *m = method_of(c);

    return tally_max(tally_gemm_thread_count() * lay_out_scratch(c, NULL, NULL),
                     m ? m->workspace(c) : 0);
}

/* ---- one image at a time, on one thread ---- */

static const tally_direct_table *loops(void)
{
    return tables[isa()];
}

/* Fusing positions changes the order of the sums. */
static size_t fused_lanes(void)
{
    return tally_is_reproducible() ? REPRODUCIBLE_LANES : loops()->lanes;
}

static bool has_native_bf16(void)
{
#ifdef TALLY_BF16_LOOPS
    return __builtin_cpu_supports("avx512bf16");
#else
    return false;
#endif
}

tally_conv_mode tally_conv_bf16_mode(void)
{
    return has_native_bf16() ? TALLY_CONV_PAIRED : TALLY_CONV_ROUNDED;
}

static const tally_direct_table *loops_of(tally_conv_mode form)
{
    if (form != TALLY_CONV_PAIRED) return loops();
#ifdef TALLY_BF16_LOOPS
    if (has_native_bf16()) return &tally_direct_bf16_native;
#endif
    return bf16_tables[isa()];
}

static void choose_mode(const tally_conv *c, tally_conv_mode form, tally_conv_view *v)
{
    if (form == TALLY_CONV_PAIRED && tally_conv_pair(c, v)) return;
    v->form = form == TALLY_CONV_PLAIN ? form : TALLY_CONV_ROUNDED;
    tally_conv_fuse_positions(c, fused_lanes(), v);
}

/* The image after image i, of `count` images with n values each. */
static tally_prefetch next_image(const tally_real *images, size_t n, size_t i,
                                 size_t count)
{
    return (tally_prefetch){images, (i + 1) * n, i + 1 < count ? (i + 2) * n : 0};
}

/* One group of one image; skips the rows that are padding. */
static void convolve_group(const tally_conv_view *v, tally_span rows,
                           tally_prefetch ahead[2], const tally_real *x,
                           const tally_real *w, const tally_real *bias, tally_real *y)
{
    const size_t end = rows.first + rows.count;
    tally_direct d = v->loops;

    d.ahead = ahead;
    for (size_t i = rows.first; i < end; i += d.positions[0]) {
        tally_span runs;

        d.positions[0] = tally_min(tally_conv_uniform_rows(v, i, &runs), end - i);
        d.runs[0] = runs.count;
        loops_of(v->form)->convolve(&d, x + i * d.x[0] + runs.first * d.run[0],
                                    w + runs.first * d.runs[1] * d.length * TALLY_PANEL,
                                    bias, y + i * d.y[0]);
    }
}

/* One padded image x.  w and bias (NULL: none) are packed in panels. */
static void convolve(const tally_conv *c, const tally_conv_view *v, const scratch *s,
                     tally_prefetch ahead[2], const tally_real *x, const tally_real *w,
                     const tally_real *bias, tally_real *y)
{
    size_t outs = v->loops.outs, panels = tally_conv_panels(v, 1);

    for (size_t g = 0; g < c->groups; g++)
        convolve_group(v, band_of(s, v->loops.positions[0]), ahead,
                       x + v->x + g * v->reads, w + g * panels,
                       bias ? bias + g * tally_round_up(outs, TALLY_PANEL) : NULL,
                       y + v->y + g * outs);
}

static void compute_y(const tally_conv *c, size_t count, const scratch *s,
                      const tally_real *x, const tally_real *w, const tally_real *bias,
                      tally_real *y)
{
    tally_conv_view v = tally_conv_view_x(c);
    size_t outs = v.loops.outs, panels = tally_round_up(outs, TALLY_PANEL);

    choose_mode(c, s->form, &v);
    tally_conv_clear_padding(&v, s->image);
    memset(s->bias, 0, c->groups * panels * sizeof *s->bias);
    for (size_t o = 0; o < c->out && bias; o++)
        for (size_t i = 0; i < v.fused; i++)
            s->bias[o / outs * panels + i * outs + o % outs] = bias[o];
    tally_conv_pack(c, &v, w, s->panels);
    for (size_t i = 0, in = count_in(c), out = count_out(c); i < count; i++) {
        tally_prefetch ahead[] = {next_image(x, in, i, count),
                                  next_image(y, out, i, count)};

        convolve(c, &v, s, ahead, tally_conv_pad(&v, x + i * in, s->image), s->panels,
                 bias ? s->bias : NULL, y + i * out);
    }
}

/* Pixels a stride apart share one view of dy.  Fills up to VIEWS views from number
 * `first` on, so that one pass over an image serves them all, and returns their
 * count. */
static size_t view_dy(const tally_conv *c, tally_conv_mode form, size_t first,
                      tally_conv_view v[VIEWS])
{
    size_t kinds[2], n = 0;

    for (int i = 0; i < 2; i++)
        kinds[i] = c->x.stride[i] < c->x.in[i] ? c->x.stride[i] : c->x.in[i];
    for (size_t k = first; k < kinds[0] * kinds[1] && n < VIEWS; k++, n++) {
        v[n] = tally_conv_view_dy(c, (size_t[]){k / kinds[1], k % kinds[1]});
        choose_mode(c, form, &v[n]);
    }
    return n;
}

static void compute_dx(const tally_conv *c, size_t count, const scratch *s,
                       const tally_real *w, const tally_real *dy, tally_real *dx)
{
    const size_t in = count_in(c), out = count_out(c);
    tally_real *panels[VIEWS + 1] = {s->panels};
    tally_conv_view v[VIEWS];

    for (size_t first = 0, n; (n = view_dy(c, s->form, first, v)) > 0; first += n) {
        tally_conv_clear_padding(v, s->image);
        for (size_t k = 0; k < n; k++) {
            tally_conv_pack(c, &v[k], w, panels[k]);
            panels[k + 1] = panels[k] + tally_conv_panels(&v[k], c->groups);
        }
        for (size_t i = 0; i < count; i++) {
            const tally_real *padded = tally_conv_pad(v, dy + i * out, s->image);
            tally_prefetch ahead[] = {next_image(dy, out, i, count),
                                      next_image(dx, in, i, count)};

            for (size_t k = 0; k < n; k++)
                convolve(c, &v[k], s, ahead, padded, panels[k], NULL, dx + i * in);
        }
    }
}

/* Adds the weight gradient of one padded image x and its dy. */
static void weight_gradient(const tally_conv *c, const tally_conv_view *v,
                            const scratch *s, tally_conv_mode form, const tally_real *x,
                            const tally_real *dy)
{
    const tally_span rows = band_of(s, v->loops.positions[0]);
    const size_t panels = tally_conv_panels(v, 1);
    tally_direct d = v->loops;

    d.positions[0] = rows.count;
    for (size_t g = 0; g < c->groups && rows.count; g++)
        loops_of(form)->weight_gradient(&d, x + rows.first * d.x[0] + g * v->reads,
                                        dy + rows.first * d.y[0] + g * d.outs,
                                        s->panels + g * panels);
}

/* Adds the weight gradient in bf16, two positions at a time: each value of x is paired with the
 * one that the next position reads, and dy is paired along its rows. */
static void weight_gradient_paired(const tally_conv *c, const tally_conv_view *v,
                                   const scratch *s, const tally_real *x)
{
    const tally_direct_table *l = loops_of(TALLY_CONV_PAIRED);
    tally_conv_view w = *v;
    size_t line = v->loops.positions[1] * c->out, pair = 2 * c->out;
    tally_real *to = s->dy;

    for (size_t i = 0; i < v->loops.positions[0]; i++)
        for (size_t j = 0; j < line; j += pair, to += c->out)
            l->pair(s->dy + i * line + j, line - j < pair ? c->out : pair, c->out, to);
    l->pair(x, tally_conv_padded_size(v), v->loops.x[1], s->words);
    w.loops.positions[1] = (v->loops.positions[1] + 1) / 2;
    w.loops.x[1] *= 2;
    w.loops.y[0] = w.loops.positions[1] * c->out;
    weight_gradient(c, &w, s, TALLY_CONV_PAIRED, s->words, s->dy);
}

static void compute_dw(const tally_conv *c, size_t count, const scratch *s,
                       const tally_real *x, const tally_real *dy, tally_real *dw)
{
    tally_conv_view v = tally_conv_view_x(c);
    bool paired = s->form == TALLY_CONV_PAIRED && sizeof(tally_real) == sizeof(float);
    tally_prefetch ahead[2];

    v.loops.ahead = ahead;
    if (s->form != TALLY_CONV_PLAIN) v.form = TALLY_CONV_ROUNDED;
    if (!paired) tally_conv_fuse_positions(c, fused_lanes(), &v);
    tally_conv_clear_padding(&v, s->image);
    memset(s->panels, 0, tally_conv_panels(&v, c->groups) * sizeof *s->panels);
    for (size_t i = 0; i < count; i++) {
        const tally_real *padded = tally_conv_pad(&v, x + i * count_in(c), s->image);
        const tally_real *output_gradient = dy + i * count_out(c);

        ahead[0] = next_image(x, count_in(c), i, count);
        ahead[1] = next_image(dy, count_out(c), i, count);
        if (v.form == TALLY_CONV_ROUNDED)
            output_gradient = tally_bf16_rounded(output_gradient, count_out(c), s->dy);
        if (paired)
            weight_gradient_paired(c, &v, s, padded);
        else
            weight_gradient(c, &v, s, v.form, padded, output_gradient);
    }
    tally_conv_unpack(c, &v, s->panels, dw);
}

static void compute_dbias(const tally_conv *c, size_t count, const tally_real *dy,
                          tally_real *dbias)
{
    tally_conv_view v = tally_conv_view_x(c);

    v.loops.outs = c->out; /* of all groups */
    memset(dbias, 0, c->out * sizeof *dbias);
    for (size_t i = 0; i < count; i++)
        loops()->sum(&v.loops, dy + i * count_out(c), dbias);
}

/* ---- multithreading ---- */

/* Arrays that the requested computation does not use are NULL. */
typedef struct job {
    const tally_conv *c;
    tally_conv_batch all;
    const tally_real *x, *w, *bias, *dy;
    tally_real *y, *dx, *dw, *dbias;
    size_t parts, bands; /* of each image */
    size_t first_part;   /* of this round */
} job;

static scratch scratch_of(const job *j, size_t thread)
{
    scratch s;
    size_t each = lay_out_scratch(j->c, NULL, NULL);

    lay_out_scratch(j->c, j->all.workspace + thread * each, &s);
    s.form = j->all.form == TALLY_CONV_INT16 ? TALLY_CONV_PLAIN : j->all.form;
    s.band = (j->first_part + thread) % j->bands;
    s.bands = j->bands;
    return s;
}

/* Part 0 writes its gradients to the output, the others to their scratch. */
static void do_part(void *context, size_t thread)
{
    const job *j = context;
    const tally_conv *c = j->c;
    const size_t p = j->first_part + thread;
    const size_t share = p / j->bands, shares = j->parts / j->bands;
    const size_t first = j->all.count * share / shares;
    const size_t count = j->all.count * (share + 1) / shares - first;
    const size_t in = first * count_in(c), out = first * count_out(c);
    const scratch s = scratch_of(j, thread);

    if (j->y) compute_y(c, count, &s, j->x + in, j->w, j->bias, j->y + out);
    if (j->dx) compute_dx(c, count, &s, j->w, j->dy + out, j->dx + in);
    if (j->dw)
        compute_dw(c, count, &s, j->x + in, j->dy + out, p > 0 ? s.gradients : j->dw);
    if (j->dbias)
        compute_dbias(c, s.band == 0 ? count : 0, j->dy + out,
                      p > 0 ? s.gradients + count_weights(c) : j->dbias);
}

static size_t count_parts(const job *j)
{
    const size_t outputs = j->all.count * count_out(j->c);

    if ((double)outputs * (double)tally_conv_fan_in(j->c) < PARALLEL_THRESHOLD)
        return 1;
    if (tally_is_reproducible() && (j->dw || j->dbias))
        return tally_reproducible_parts(outputs / j->c->out, MIN_PART_POSITIONS);
    return tally_gemm_thread_count();
}

/* Adds the gradients that a round on so many threads has left in their scratch. */
static void add_gradients(const job *j, size_t threads)
{
    const size_t first = j->first_part == 0;

    if (first == threads) return;
    const tally_real *parts = scratch_of(j, first).gradients;
    const size_t each = lay_out_scratch(j->c, NULL, NULL),
                 weights = count_weights(j->c);

    if (j->dw) tally_vector_add_each(parts, threads - first, each, weights, j->dw);
    if (j->dbias)
        tally_vector_add_each(parts + weights, threads - first, each, j->c->out,
                              j->dbias);
}

static void run_parallel(job *j)
{
    const size_t count = j->all.count, parts = count_parts(j);

    j->bands = count > 0 && count < parts ? parts / count : 1;
    j->parts = count > 0 && count < parts ? count * j->bands : parts;
    while (j->first_part < j->parts) {
        const size_t threads =
            tally_min(tally_gemm_thread_count(), j->parts - j->first_part);

        tally_team_share(threads, do_part, j);
        add_gradients(j, threads);
        j->first_part += threads;
    }
}

/* Only the direct loops multiply in bf16. */
static const tally_conv_method *method_in(const tally_conv *c, tally_conv_mode form)
{
    return form == TALLY_CONV_PLAIN || form == TALLY_CONV_INT16 ? method_of(c) : NULL;
}

void tally_conv_forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *w, const tally_real *bias, tally_real *y)
{
    const tally_conv_method *m = method_in(c, b.form);

    if (m)
        m->forward(c, b, x, w, bias, y);
    else
        run_parallel(&(job){.c = c, .all = b, .x = x, .w = w, .bias = bias, .y = y});
}

void tally_conv_data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                     const tally_real *dy, tally_real *dx)
{
    const tally_conv_method *m = method_in(c, b.form);

    if (m)
        m->data(c, b, w, dy, dx);
    else
        run_parallel(&(job){.c = c, .all = b, .w = w, .dy = dy, .dx = dx});
}

void tally_conv_weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                        const tally_real *dy, tally_real *dw, tally_real *dbias)
{
    job j = {.c = c, .all = b, .x = x, .dy = dy, .dw = dw, .dbias = dbias};
    const tally_conv_method *m = method_in(c, b.form);

    if (dw && m) {
        m->weights(c, b, x, dy, dw);
        j.dw = NULL;
    }
    if (j.dw || dbias) run_parallel(&j);
}
