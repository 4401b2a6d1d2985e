/* stage.c — carries out the stages of a butterfly all-reduce on one segment.
 *
 * The first term of a group lies in the vector itself.  The workspace has two areas for the
 * further terms, which the levels use in turn, and an inbox with a row for each input. */

#include "comm/collective/butterfly/stage.h"

#include "base/scalar.h"
#include "comm/collective/in_order.h"
#include "kernels/vector/ranges.h"

#include <assert.h>
#include <string.h>

enum {
    BLOCK = 256,   /* values added at a time, in the first cache */
    MAX_DEPTH = 72 /* two sides of a tree of at most 36 levels */
};

/* A division takes up to 90 cycles, and a short all-reduce would spend most of its time on
 * them. */
static tally_span span_of(butterfly_share s, size_t n)
{
    if (s.count <= 1) return (tally_span){0, s.count ? n : 0};
    const size_t first = n * (size_t)s.index / (size_t)s.count;

    return (tally_span){first, n * ((size_t)s.index + 1) / (size_t)s.count - first};
}

/* If it is empty, it still lies within a. */
static tally_span overlap(tally_span a, tally_span b)
{
    const size_t first = tally_max(a.first, b.first);
    const size_t end = tally_min(a.first + a.count, b.first + b.count);

    return end > first ? (tally_span){first, end - first} : (tally_span){a.first, 0};
}

/* ---- the workspace ---- */

static size_t row_values(butterfly_share s, size_t n)
{
    return s.count <= 1 ? span_of(s, n).count : tally_divide_up(n, (size_t)s.count);
}

static size_t term_area_values(const butterfly_plan *p, size_t n)
{
    size_t values = (size_t)(p->leaves.outputs - 1) * n;

    for (const butterfly_level *l = p->levels; l < p->levels + p->shape.levels; l++)
        values = tally_max(values, (size_t)(l->additions.outputs - 1) *
                                       row_values(l->after, n));
    return values;
}

size_t butterfly_workspace_values(const butterfly_plan *p, size_t count)
{
    size_t inbox = 0;

    for (const butterfly_level *l = p->levels; l < p->levels + p->shape.levels; l++) {
        const int rows = l->additions.inputs - (l->nested ? l->own_terms : 0);

        inbox = tally_max(inbox, (size_t)rows * row_values(l->after, count));
    }
    return 2 * term_area_values(p, count) + inbox;
}

/* A segment with the layout of its workspace. */
typedef struct view {
    const butterfly_plan *plan;
    butterfly_segment s;
    size_t area;
    int level;
    tally_real *const *vectors; /* the inputs, before the first level */
    size_t first;               /* of the segment in them */
} view;

static view view_of(const butterfly_plan *p, butterfly_segment s, int level)
{
    return (view){
        .plan = p, .s = s, .area = term_area_values(p, s.count), .level = level};
}

/* Value i of a term that is an input of a level, where the member has `share`. */
static tally_real *term_at(const view *w, int level, butterfly_share share, int term,
                           size_t i)
{
    if (!w->s.v) return NULL;
    if (term == 0) return w->s.v + i;
    return w->s.workspace + (size_t)(level % 2) * w->area +
           (size_t)(term - 1) * row_values(share, w->s.count) +
           (i - span_of(share, w->s.count).first);
}

/* The inbox's row for an input, from the beginning of the new share. */
static tally_real *inbox_row(const view *w, int row)
{
    const butterfly_level *l = &w->plan->levels[w->level];

    if (l->nested && row > l->own_row) row -= l->own_terms;
    return w->s.workspace + 2 * w->area +
           (size_t)row * row_values(l->after, w->s.count);
}

/* ---- additions ---- */

static void add_two(tally_real *restrict sum, const tally_real *restrict a,
                    const tally_real *restrict b, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sum[i] = a[i] + b[i];
}

/* sum may be a or b.  All ranks keep the order of the operands, which decides a NaN's bits. */
static void add_overlapping(tally_real *sum, const tally_real *a, const tally_real *b,
                            size_t n)
{
    enum { WIDTH = 16 };

    size_t i = 0;

    for (; i + WIDTH <= n; i += WIDTH) {
        tally_real part[WIDTH];

        add_two(part, a + i, b + i, WIDTH);
        memcpy(sum + i, part, sizeof part);
    }
    for (; i < n; i++)
        sum[i] = a[i] + b[i];
}

/* An input from value i on, which lies `offset` after the beginning of the new share. */
static const tally_real *input_at(const view *w, int row, size_t i, size_t offset)
{
    if (w->vectors) return w->vectors[row] + w->first + i;
    const butterfly_level *l = &w->plan->levels[w->level];

    if (l->nested && row >= l->own_row && row < l->own_row + l->own_terms)
        return term_at(w, w->level, l->before, row - l->own_row, i);
    return inbox_row(w, row) + offset;
}

typedef struct summation {
    const view *w;
    const butterfly_additions *a;
    butterfly_share share;
} summation;

/* The usual case, in one pass: the vector's own values plus one other input. */
static bool add_in_place(const summation *s, size_t first, size_t end)
{
    if (s->a->inputs != 2 || s->a->outputs != 1) return false;
    const size_t i = span_of(s->share, s->w->s.count).first + first;
    const tally_real *a = input_at(s->w, 0, i, first), *b = input_at(s->w, 1, i, first);
    tally_real *own = s->w->s.v + i;

    if (a != own && b != own) return false;
    add_overlapping(own, a, b, end - first);
    return true;
}

/* The outputs are the terms of the next level.  The first is written last, because the vector
 * may hold a later one. */
static void add_range(const void *context, size_t first, size_t end)
{
    const view *w = ((const summation *)context)->w;
    const butterfly_additions *a = ((const summation *)context)->a;
    const butterfly_share share = ((const summation *)context)->share;
    const tally_span span = span_of(share, w->s.count);
    tally_real sums[MAX_DEPTH][BLOCK];
    const tally_real *stack[MAX_DEPTH];

    if (add_in_place(context, first, end)) return;
    for (size_t done = first; done < end; done += BLOCK) {
        const size_t i = span.first + done, n = tally_min(end - done, BLOCK);
        int depth = 0;

        for (int row = 0; row < a->inputs; row++) {
            assert(depth < MAX_DEPTH);
            stack[depth++] = input_at(w, row, i, done);
            for (int k = 0; k < a->after[row] && depth > 1; k++) {
                const int top = --depth - 1;

                if (stack[top] == sums[top])
                    tally_add_to(sums[top], stack[top + 1], n);
                else
                    add_two(sums[top], stack[top], stack[top + 1], n);
                stack[top] = sums[top];
            }
        }
        while (depth-- > 0) {
            tally_real *to = term_at(w, w->level + 1, share, depth, i);

            if (to != stack[depth]) memcpy(to, stack[depth], n * sizeof *to);
        }
    }
}

static void add_terms(const view *w, const butterfly_additions *a,
                      butterfly_share share)
{
    tally_share_range(span_of(share, w->s.count).count, (size_t)a->inputs, add_range,
                      &(summation){w, a, share});
}

void butterfly_add_leaves(const butterfly_plan *p, butterfly_segment s,
                          tally_real *const *vectors, size_t first)
{
    view w = view_of(p, s, -1);

    w.vectors = vectors;
    w.first = first;
    add_terms(&w, &p->leaves, (butterfly_share){0, 1});
}

void butterfly_stage_finish(const butterfly_plan *p, int stage, butterfly_segment s)
{
    if (stage >= p->shape.levels || !p->levels[stage].after.count) return;
    const view w = view_of(p, s, stage);
    const butterfly_level *l = &p->levels[stage];
    const tally_span after = span_of(l->after, s.count);
    const tally_span kept = overlap(after, span_of(l->before, s.count));

    for (int t = 0; !l->nested && kept.count && t < l->own_terms; t++)
        memcpy(inbox_row(&w, l->own_row + t) + (kept.first - after.first),
               term_at(&w, stage, l->before, t, kept.first), kept.count * sizeof *s.v);
    add_terms(&w, &l->additions, l->after);
}

/* ---- messages ---- */

static tally_status receive_terms(const view *w, butterfly_post *post, void *context)
{
    const butterfly_level *l = &w->plan->levels[w->level];
    const tally_span after = span_of(l->after, w->s.count);

    for (const butterfly_peer *q = l->senders; q < l->senders + l->sender_count; q++)
        for (int t = 0; t < q->terms; t++) {
            butterfly_message m = {false, q->rank,
                                   overlap(after, span_of(q->share, w->s.count))};

            if (w->s.v)
                m.data = inbox_row(w, q->row + t) + (m.span.first - after.first);
            TALLY_TRY(post(context, &m));
        }
    return TALLY_OK;
}

static tally_status send_terms(const view *w, butterfly_post *post, void *context)
{
    const butterfly_level *l = &w->plan->levels[w->level];
    const tally_span before = span_of(l->before, w->s.count);

    for (const butterfly_peer *q = l->receivers; q < l->receivers + l->receiver_count;
         q++)
        for (int t = 0; t < l->own_terms; t++) {
            butterfly_message m = {true, q->rank,
                                   overlap(before, span_of(q->share, w->s.count))};

            m.data = term_at(w, w->level, l->before, t, m.span.first);
            TALLY_TRY(post(context, &m));
        }
    return TALLY_OK;
}

/* A short message leaves first, and the receives are posted while it travels.  A long one would be
 * copied once more if it arrived before its receive. */
static tally_status start_level(const view *w, butterfly_post *post, void *context)
{
    enum { MAX_SHORT_BYTES = 2048 };

    const bool is_short = w->s.count * sizeof *w->s.v <= MAX_SHORT_BYTES;

    TALLY_TRY((is_short ? send_terms : receive_terms)(w, post, context));
    return (is_short ? receive_terms : send_terms)(w, post, context);
}

/* Finished values go between the vectors of two members. */
static tally_status post_results(butterfly_segment s, bool sends, butterfly_share mine,
                                 const butterfly_peer *peers, int count,
                                 butterfly_post *post, void *context)
{
    for (const butterfly_peer *q = peers; q < peers + count; q++) {
        butterfly_message m = {
            sends, q->rank,
            overlap(span_of(mine, s.count), span_of(q->share, s.count))};

        if (s.v) m.data = s.v + m.span.first;
        TALLY_TRY(post(context, &m));
    }
    return TALLY_OK;
}

tally_status butterfly_stage_start(const butterfly_plan *p, int stage,
                                   butterfly_segment s, butterfly_post *post,
                                   void *context)
{
    if (stage < p->shape.levels) {
        const view w = view_of(p, s, stage);

        return start_level(&w, post, context);
    }
    const butterfly_level *l = &p->levels[p->stages - 1 - stage];

    TALLY_TRY(post_results(s, false, l->before, l->receivers, l->receiver_count, post,
                           context));
    return post_results(s, true, l->after, l->senders, l->sender_count, post, context);
}
