/* heads.h — divides attention into tasks, for attend.c and attend_back.c.
 *
 * Each token of the operand holds the queries of all heads, then the keys, then the values.
 * A task is one query head of one sequence.  Threads take tasks in turn, and no result
 * depends on which thread takes which.  A task multiplies one block of queries at a time
 * with only the keys that they can see, so masked scores are hardly computed.
 *
 * If such tasks would leave many threads idle, the sequences are taken one after the other, and
 * a task is one block of one head.  The keys are then packed once for all threads.  The bits are
 * the same either way. */

#ifndef TALLY_GRAPH_OP_HEADS_H
#define TALLY_GRAPH_OP_HEADS_H

#include "base/scalar.h"
#include "graph/op/panels.h"
#include "kernels/machine/team.h"
#include "kernels/vector/exp_negative.h"
#include "kernels/vector/ranges.h"

#include <assert.h>
#include <stdatomic.h>

enum { TALLY_QUERIES = 24 }; /* in a block, at most */

enum { TALLY_MIN_SPLIT_LENGTH = 64, TALLY_MIN_SPLIT_THREADS = 3 };

typedef struct tally_heads {
    const tally_call *call;
    const tally_attend_options *o;
    size_t tokens;
    size_t length; /* tokens of a sequence, or at most if they are packed */
    const tally_real *positions; /* 0 starts a packed sequence; NULL: none is packed */
    size_t kv_heads, group;      /* group: query heads per key head */
    size_t width, padded;        /* of a head */
    size_t step;                 /* values per token of the operand */
    size_t keys;                 /* padded: the most that a sequence has */
    size_t stride;               /* between the rows of a block of scores */
    size_t queries;              /* in a block */
    size_t threads;
    tally_real scale;
    atomic_size_t next; /* the first task that no thread has taken */
} tally_heads;

/* positions: the operand that has them.  With a KV cache all rows are one sequence. */
static inline void tally_heads_open(tally_heads *h, const tally_call *c,
                                    size_t positions)
{
    const tally_attend_options *o = c->options;
    const tally_shape *s = &c->x[0]->shape;

    *h = (tally_heads){.call = c,
                       .o = o,
                       .tokens = s->size[0] * s->size[1],
                       .length = s->size[o->capacity || o->longest ? 0 : 1],
                       .kv_heads = tally_attend_kv_heads(o),
                       .width = tally_attend_width(o, s),
                       .step = s->size[2],
                       .threads = o->threads ? o->threads : 1};
    if (o->longest && !o->capacity) h->positions = c->x[positions]->at;
    if (o->bidirectional && o->longest) h->length = tally_min(h->length, o->longest);
    h->group = o->heads / h->kv_heads;
    h->padded = tally_attend_padded(h->width);
    h->keys = tally_attend_padded(o->capacity ? o->capacity : h->length);
    h->stride = h->keys | TALLY_PANEL; /* an odd number of cache lines */
    /* In short sequences smaller blocks save more masked scores than they cost. */
    h->queries = h->length <= 256 && !o->bidirectional ? TALLY_PANEL : TALLY_QUERIES;
    h->scale = (tally_real)tally_attend_scale(o, h->width);
}

/* Calls work(h, thread) on the threads that so many keys per query are worth. */
static inline void tally_heads_share(tally_heads *h, size_t keys,
                                     void (*work)(void *heads, size_t thread))
{
    const double products = (double)(h->tokens * h->step) * (double)keys;

    tally_team_share(products < 1 << 18 ? 1 : h->threads, work, h);
}

/* A thread's current task.  It starts zeroed. */
typedef struct tally_head_task {
    size_t number;
    size_t first, length; /* the tokens of the sequence */
    size_t head, kv_head;
    bool has_new_keys; /* they are not those of the thread's previous task */
    size_t sequences;  /* up to and including this one */
} tally_head_task;

/* Advances t to a later task; false when there is none of that number. */
static inline bool tally_heads_seek(const tally_heads *h, tally_head_task *t,
                                    size_t number)
{
    const size_t previous = t->kv_head;

    assert(h->o->heads > 0);
    t->number = number;
    t->head = number % h->o->heads;
    t->kv_head = t->head / h->group;
    t->has_new_keys = t->kv_head != previous;
    for (; t->sequences <= number / h->o->heads; t->sequences++) {
        t->first += t->length;
        if (t->first >= h->tokens) return false;
        t->length = h->positions ? 1 : h->length;
        while (h->positions && t->first + t->length < h->tokens &&
               h->positions[t->first + t->length] > 0)
            t->length++;
        t->has_new_keys = true;
    }
    return true;
}

/* Takes the next task; false when there is none. */
static inline bool tally_heads_next(tally_heads *h, tally_head_task *t)
{
    return tally_heads_seek(h, t, tally_team_take(&h->next));
}

/* ---- a sequence at a time, split into blocks ---- */

static inline bool tally_heads_may_split(const tally_heads *h)
{
    return h->threads >= TALLY_MIN_SPLIT_THREADS && h->length >= TALLY_MIN_SPLIT_LENGTH;
}

/* Advances t to head 0 of the next sequence; false when there is none. */
static inline bool tally_heads_next_sequence(const tally_heads *h, tally_head_task *t)
{
    return tally_heads_seek(h, t, t->sequences * h->o->heads);
}

/* Whether whole heads would keep the threads busy for less than 80 % of the time. */
static inline bool tally_heads_should_split(const tally_heads *h)
{
    const double threads = (double)h->threads;
    double all = 0, longest = 0;

    if (!tally_heads_may_split(h)) return false;
    for (tally_head_task t = {0}; tally_heads_next_sequence(h, &t);) {
        all += (double)(h->o->heads * t.length * t.length);
        longest = fmax(longest, (double)(t.length * t.length));
    }
    return longest >= TALLY_MIN_SPLIT_LENGTH * TALLY_MIN_SPLIT_LENGTH &&
           all < 0.8 * threads * longest * ceil(all / threads / longest);
}

/* The heads [first_head, first_head + heads) of a sequence. */
typedef struct tally_split_heads {
    const tally_heads *h;
    tally_head_task sequence;
    size_t first_head, heads;
    atomic_size_t next;
} tally_split_heads;

static inline void tally_split_share(tally_split_heads *s,
                                     void (*work)(void *split, size_t thread))
{
    atomic_store(&s->next, 0);
    tally_team_share(s->h->threads, work, s);
}

/* Takes one of `blocks` blocks of a head, lowest first; false when there is none left. */
static inline bool tally_split_next(tally_split_heads *s, size_t blocks,
                                    tally_head_task *t, size_t *block)
{
    const size_t task = tally_team_take(&s->next);

    *t = s->sequence;
    t->head = s->first_head + task % s->heads;
    t->kv_head = t->head / s->h->group;
    *block = task / s->heads;
    return *block < blocks;
}

/* Takes a block of queries, last first, because those see the most keys. */
static inline bool tally_split_next_queries(tally_split_heads *s, tally_head_task *t,
                                            size_t *first)
{
    const size_t blocks = tally_divide_up(s->sequence.length, s->h->queries);
    size_t block;

    if (!tally_split_next(s, blocks, t, &block)) return false;
    *first = (blocks - 1 - block) * s->h->queries;
    return true;
}

/* Calls `work` for ranges of the items of tally_split_keys. */
static inline void tally_split_share_keys(const tally_split_heads *s,
                                          tally_range_work *work)
{
    const size_t panels = tally_divide_up(s->sequence.length, TALLY_PANEL);

    tally_share_range(s->h->kv_heads * panels, 4 * s->h->width * TALLY_PANEL, work, s);
}

/* Item i is a panel of the keys of t->kv_head; returns its tokens. */
static inline tally_span tally_split_keys(const tally_split_heads *s, size_t i,
                                          tally_head_task *t)
{
    const size_t panels = tally_divide_up(s->sequence.length, TALLY_PANEL);
    const size_t first = i % panels * TALLY_PANEL;

    *t = s->sequence;
    t->kv_head = i / panels;
    return (tally_span){first, tally_min(t->length - first, TALLY_PANEL)};
}

/* ---- the operands of a task ---- */

/* Offsets in the operand, at the first token of a task; its values follow its keys by
 * kv_heads × width. */
static inline size_t tally_queries_at(const tally_heads *h, const tally_head_task *t)
{
    return t->first * h->step + t->head * h->width;
}

static inline size_t tally_keys_at(const tally_heads *h, const tally_head_task *t)
{
    return t->first * h->step + (h->o->heads + t->kv_head) * h->width;
}

/* The rows of a task's head, from x on, in an array that has `step` values per token. */
static inline tally_runs tally_head_runs(const tally_heads *h, const tally_head_task *t,
                                         const tally_real *x, size_t step)
{
    return (tally_runs){(uintptr_t)x, t->length, h->width * sizeof *x,
                        step * sizeof *x};
}

/* Whether the next task's operands would leave the L2 cache before they are read.  Then each
 * block prefetches the next. */
static inline bool tally_head_is_large(const tally_heads *h, const tally_head_task *t)
{
    return t->length * h->padded > 1 << 13;
}

/* The runs of a task that belong to the block of queries from token `first` on. */
static inline tally_runs tally_block_runs(const tally_heads *h, tally_runs all,
                                          size_t first)
{
    all.at += first * all.stride;
    all.count = first < all.count ? tally_min(all.count - first, h->queries) : 0;
    return all;
}

/* About how many tiles a task computes in so many matrix multiplications. */
static inline size_t tally_head_tiles(const tally_heads *h, const tally_head_task *t,
                                      size_t products)
{
    const size_t depth = tally_max(h->padded, 2 * h->queries);

    return 1 + products * t->length * t->length / 2 * h->padded /
                   (6 * 2 * TALLY_LANES * depth);
}

/* The first key that the query at a position sees. */
static inline size_t tally_first_key(const tally_heads *h, size_t position)
{
    return h->o->window && position >= h->o->window ? position + 1 - h->o->window : 0;
}

/* The keys that a block of queries is multiplied with. */
typedef struct tally_key_range {
    size_t begin; /* the start of a panel */
    size_t count, padded;
} tally_key_range;

static inline tally_key_range tally_keys_of(const tally_heads *h,
                                            const tally_head_task *t, size_t position,
                                            size_t queries)
{
    const size_t begin = tally_first_key(h, position) / TALLY_PANEL * TALLY_PANEL;
    const size_t count = (h->o->bidirectional ? t->length : position + queries) - begin;

    return (tally_key_range){begin, count, tally_attend_padded(count)};
}

/* s <- cap tanh(s / cap) for whole panels of scores.  Unless e is NULL, it becomes e - shift
 * times the derivative. */
static inline void tally_cap_scores(const tally_heads *h, size_t n, tally_real *s,
                                    tally_real *e, tally_real shift)
{
    const tally_real cap = (tally_real)h->o->cap, inverse = (tally_real)(1 / h->o->cap);

    for (size_t j = 0; j < n; j += TALLY_LANES) {
        const tally_lanes t = tally_lanes_tanh(load(s + j) * inverse);

        store(t * cap, s + j);
        if (e) store((load(e + j) - shift) * (1 - t * t), e + j);
    }
}

/* s: the scores of the query at a position.  Those that it does not see <- -infinity. */
static inline void tally_mask_scores(const tally_heads *h, tally_key_range keys,
                                     size_t position, tally_real *s)
{
    for (size_t j = 0; j < tally_first_key(h, position) - keys.begin; j++)
        s[j] = -(tally_real)INFINITY;
    const size_t seen = h->o->bidirectional ? keys.count : position + 1 - keys.begin;
    tally_lanes_mask kept = tally_lanes_where(((uint64_t)1 << seen % TALLY_LANES) - 1);

    for (size_t j = seen - seen % TALLY_LANES; j < keys.padded; j += TALLY_LANES) {
        store(tally_lanes_choose(kept, load(s + j), repeat(-(tally_real)INFINITY)),
              s + j);
        kept = (tally_lanes_mask){0};
    }
}

INLINE void tally_exponentiate_rows(bool fma, size_t rows, tally_real *s, size_t stride,
                                    size_t n, const tally_real *shift)
{
    for (size_t j = 0; j < n; j += TALLY_LANES) {
        tally_lanes x[TALLY_CHAINS];

        UNROLLED
        for (size_t i = 0; i < rows; i++)
            x[i] = load(s + i * stride + j) - shift[i];
        tally_lanes_exp_negative_each(fma, rows, x);
        UNROLLED
        for (size_t i = 0; i < rows; i++)
            store(x[i], s + i * stride + j);
    }
}

/* s[i][j] <- exp(s[i][j] - shift[i]) in a block of scores; n: whole panels. */
static inline void tally_exponentiate(const tally_heads *h, size_t rows, tally_real *s,
                                      size_t n, const tally_real *shift)
{
    size_t i = 0;

    for (; h->o->uses_fma && i + TALLY_CHAINS <= rows; i += TALLY_CHAINS)
        tally_exponentiate_rows(true, TALLY_CHAINS, s + i * h->stride, h->stride, n,
                                shift + i);
    for (; i + TALLY_CHAINS <= rows; i += TALLY_CHAINS)
        tally_exponentiate_rows(false, TALLY_CHAINS, s + i * h->stride, h->stride, n,
                                shift + i);
    for (; h->o->uses_fma && i < rows; i++)
        tally_exponentiate_rows(true, 1, s + i * h->stride, h->stride, n, shift + i);
    for (; i < rows; i++)
        tally_exponentiate_rows(false, 1, s + i * h->stride, h->stride, n, shift + i);
}

/* ---- the matrices of a task; each takes its values from *at on ---- */

static inline tally_panels tally_take(tally_real **at, size_t values, size_t row,
                                      size_t panel)
{
    *at += values;
    return (tally_panels){*at - values, row, panel};
}

/* width × keys */
static inline tally_panels tally_take_transposed(const tally_heads *h, tally_real **at)
{
    return tally_take(at, h->width * h->keys, TALLY_PANEL, h->width * TALLY_PANEL);
}

/* keys × padded */
static inline tally_panels tally_take_keys(const tally_heads *h, tally_real **at)
{
    return tally_take(at, h->keys * h->padded, TALLY_PANEL, h->keys * TALLY_PANEL);
}

/* A row-major block of queries × columns. */
static inline tally_panels tally_take_block(tally_real **at, size_t columns)
{
    return tally_take(at, TALLY_QUERIES * columns, columns, TALLY_PANEL);
}

static inline tally_factor tally_as_factor(tally_panels block)
{
    return (tally_factor){block.at, block.row, 1};
}

#endif
