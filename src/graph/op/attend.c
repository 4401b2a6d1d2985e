/* attend.c — self-attention with grouped queries and a sliding window.
 *
 *     in each head:  s[i][j] = scale <q[i], k[j]>  for i - window < j <= i; if bidirectional, all j
 *     l[i] = ln sum over j of exp s[i][j]
 *     y[i] = sum over j of exp(s[i][j] - l[i]) v[j]
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, equation 1, masked
 * as in section 3.2.3.  Consecutive query heads share a key and value head: Ainslie et al.,
 * GQA, 2023, arXiv:2305.13245.  As in Dao et al., FlashAttention, 2022, arXiv:2205.14135,
 * only l is saved and the backward pass recomputes s, so memory is linear in the sequence
 * length.  With a cap, s is cap tanh(s / cap): Gemma 2, 2024, arXiv:2408.00118, section 2.
 *
 * Operand: batch × positions × (q, k, v of all heads).  Results: y, and l for each
 * sample, position and head.
 *
 * Packed rows (longest > 0) are single tokens, and a second operand has their positions: 0
 * starts a sequence.  With a KV cache (capacity > 0) the rows are consecutive tokens of one
 * sequence, and a third operand is the cache.  The operation appends their keys and values
 * to it; this mode has no derivative. */

#include "graph/op/attend.h"

#include "graph/op/heads.h"
#include "kernels/vector/elementary.h"

enum { QKV, POSITIONS, CACHE };

static void shape(tally_graph *g, tally_node *y)
{
    const tally_attend_options *o = y->options;
    const size_t kv_heads = tally_attend_kv_heads(o);
    const tally_shape *x = &y->x[QKV]->shape;

    if (x->count != 3 || !x->set || o->heads % kv_heads != 0 ||
        x->size[2] % (o->heads + 2 * kv_heads) != 0) {
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "%zu attention heads do not divide the %zu query, key and "
                           "value features",
                           o->heads, x->size[x->count - 1]);
        return;
    }
    if (o->longest && x->size[0] * x->size[1] != 1) {
        tally_graph_refuse(g, TALLY_MISMATCH, "a packed row must be a single token");
        return;
    }
    y[0].shape = y[1].shape = *x;
    y[0].shape.size[2] = o->heads * tally_attend_width(o, x);
    y[1].shape.size[2] = o->heads;
}

/* n: whole panels. */
static tally_real maximum(const tally_real *s, size_t n)
{
    tally_lanes part[TALLY_PARTS], top = repeat(s[0]);
    tally_real most = s[0];

    for (size_t k = 0; k < TALLY_PARTS; k++)
        part[k] = top;
    for (size_t j = 0; j < n; j += TALLY_STRIDE)
        for (size_t k = 0; k < TALLY_PARTS; k++)
            part[k] = tally_lanes_max(load(s + j + k * TALLY_LANES), part[k]);
    for (size_t k = 0; k < TALLY_PARTS; k++)
        top = tally_lanes_max(part[k], top);
    for (size_t k = 0; k < TALLY_LANES; k++)
        if (top[k] > most) most = top[k];
    return most;
}

/* The matrices of a task.  kt and v are in the KV cache if there is one. */
typedef struct workspace {
    tally_panels q, s, y; /* of one block of queries */
    tally_panels kt, v;
    tally_prefetcher next;
} workspace;

/* The workspace, in values, of one key head, outside a KV cache. */
static size_t key_values(const tally_heads *h)
{
    return h->o->capacity ? 0 : (h->width + h->padded) * h->keys;
}

static size_t values_per_thread(const tally_heads *h)
{
    return TALLY_QUERIES * (2 * h->padded + h->stride) + key_values(h);
}

static size_t workspace_bytes(const tally_call *c)
{
    tally_heads h;

    tally_heads_open(&h, c, POSITIONS);
    const size_t shared = tally_heads_may_split(&h) ? h.kv_heads * key_values(&h) : 0;

    return (h.threads * values_per_thread(&h) + shared) * sizeof(tally_real);
}

/* Returns where the thread's own keys go. */
static tally_real *place_blocks(const tally_heads *h, size_t thread, workspace *r)
{
    tally_real *at = (tally_real *)h->call->room + thread * values_per_thread(h);

    r->q = tally_take_block(&at, h->padded);
    r->y = tally_take_block(&at, h->padded);
    r->s = tally_take_block(&at, h->stride);
    return at;
}

static void place_keys(const tally_heads *h, tally_real *at, workspace *r)
{
    r->kt = tally_take_transposed(h, &at);
    r->v = tally_take_keys(h, &at);
}

/* The keys that all threads read: in the KV cache, or behind the threads' workspaces. */
static tally_real *shared_keys(const tally_heads *h, size_t kv_head)
{
    if (h->o->capacity)
        return h->call->x[CACHE]->at +
               kv_head * tally_attend_head_cache(h->o, h->width);
    return (tally_real *)h->call->room + h->threads * values_per_thread(h) +
           kv_head * key_values(h);
}

/* The position of the first token of a sequence. */
static size_t start_of(const tally_heads *h)
{
    return h->o->capacity ? (size_t)h->call->x[POSITIONS]->at[0] : 0;
}

static void load_keys(const tally_heads *h, const tally_head_task *t, tally_span tokens,
                      const workspace *r)
{
    const tally_real *k =
        h->call->x[QKV]->at + tally_keys_at(h, t) + tokens.first * h->step;
    const size_t position = start_of(h) + tokens.first;

    tally_panels_transpose(r->kt, position, k, h->step, tokens.count, h->width);
    tally_panels_copy(tally_panels_from(r->v, position, 0), k + h->kv_heads * h->width,
                      h->step, tokens.count, h->width, 1);
}

/* The block of queries from token `first` of the sequence on. */
static void attend(const tally_heads *h, const tally_head_task *t, workspace *r,
                   size_t first)
{
    const tally_call *c = h->call;
    const size_t heads = h->o->heads, count = least(t->length - first, h->queries);
    const size_t position = start_of(h) + first,
                 at = (t->first + first) * heads + t->head;
    const tally_key_range keys = tally_keys_of(h, t, position, count);
    const tally_panel_product scores = {
        {count, keys.padded, h->width},
        tally_as_factor(r->q),
        tally_panels_from(r->kt, 0, keys.begin),
        r->s
    };
    const tally_panel_product output = {
        {count, h->padded, keys.count},
        tally_as_factor(r->s),
        tally_panels_from(r->v, keys.begin, 0),
        r->y
    };
    const tally_real *q = c->x[QKV]->at + tally_queries_at(h, t) + first * h->step;
    tally_real *y = c->y[0]->at + at * h->width, most[TALLY_QUERIES] = {0};

    tally_panels_copy(r->q, q, h->step, count, h->width, h->scale);
    tally_panels_multiply(&scores, h->o->uses_fma, &r->next);
    for (size_t i = 0; i < count; i++) {
        if (h->o->cap > 0)
            tally_cap_scores(h, keys.padded, r->s.at + i * h->stride, NULL, 0);
        tally_mask_scores(h, keys, position + i, r->s.at + i * h->stride);
        most[i] = maximum(r->s.at + i * h->stride, keys.padded);
    }
    tally_exponentiate(h, count, r->s.at, keys.padded, most);
    tally_panels_multiply(&output, h->o->uses_fma, &r->next);
    for (size_t i = 0; i < count; i++) {
        const tally_real sum =
            tally_sum_across(r->s.at + i * h->stride, NULL, keys.padded);

        tally_panels_read(tally_panels_from(r->y, i, 0), 1, h->width, 1 / sum,
                          y + i * heads * h->width, 0);
        if (c->y[1]->at)
            c->y[1]->at[at + i * heads] =
                (tally_real)((double)most[i] + tally_math_log((double)sum));
    }
}

/* Prefetches for the task that this thread will probably take after t. */
static void prefetch_after(const tally_heads *h, tally_head_task t, tally_prefetcher *p)
{
    const size_t tiles = tally_head_tiles(h, &t, 2), all = h->o->heads * h->width;

    if (!tally_heads_seek(h, &t, t.number + h->threads)) return;
    const tally_real *x = h->call->x[QKV]->at, *k = x + tally_keys_at(h, &t);
    const tally_runs blocks[] = {
        tally_head_runs(h, &t, h->call->y[0]->at + t.first * all + t.head * h->width,
                        all),
        tally_head_runs(h, &t, x + tally_queries_at(h, &t), h->step),
        tally_head_runs(h, &t, k + h->kv_heads * h->width, h->step),
        tally_head_runs(h, &t, k, h->step),
    };

    tally_prefetcher_start(p, blocks, t.has_new_keys ? 4 : 2, tiles);
}

/* Prefetches the output of the block from token `first` on, and the queries of the next. */
static void prefetch_block(const tally_heads *h, const tally_head_task *t, size_t first,
                           tally_prefetcher *p)
{
    const size_t all = h->o->heads * h->width;
    const tally_real *q = h->call->x[QKV]->at + tally_queries_at(h, t);
    const tally_real *y = h->call->y[0]->at + t->first * all + t->head * h->width;
    const tally_runs blocks[] = {
        tally_block_runs(h, tally_head_runs(h, t, q, h->step), first + h->queries),
        tally_block_runs(h, tally_head_runs(h, t, y, all), first),
    };

    tally_prefetcher_start(p, blocks, 2, TALLY_QUERIES);
}

static void work(void *heads, size_t thread)
{
    tally_heads *h = heads;
    workspace r = {0};
    tally_real *at = place_blocks(h, thread, &r);

    for (tally_head_task t = {0}; tally_heads_next(h, &t);) {
        place_keys(h, h->o->capacity ? shared_keys(h, t.kv_head) : at, &r);
        if (t.has_new_keys && !h->o->capacity)
            load_keys(h, &t, (tally_span){0, t.length}, &r);
        if (!tally_head_is_large(h, &t)) prefetch_after(h, t, &r.next);
        for (size_t i = 0; i < t.length; i += h->queries) {
            if (tally_head_is_large(h, &t)) prefetch_block(h, &t, i, &r.next);
            attend(h, &t, &r, i);
        }
    }
}

static void load_shared_keys(const void *split, size_t first, size_t end)
{
    const tally_heads *h = ((const tally_split_heads *)split)->h;
    tally_head_task t;
    workspace r;

    for (size_t i = first; i < end; i++) {
        const tally_span tokens = tally_split_keys(split, i, &t);

        place_keys(h, shared_keys(h, t.kv_head), &r);
        load_keys(h, &t, tokens, &r);
    }
}

static void attend_blocks(void *split, size_t thread)
{
    const tally_heads *h = ((const tally_split_heads *)split)->h;
    workspace r = {0};
    tally_head_task t;

    place_blocks(h, thread, &r);
    for (size_t first; tally_split_next_queries(split, &t, &first);) {
        place_keys(h, shared_keys(h, t.kv_head), &r);
        attend(h, &t, &r, first);
    }
}

static void run_split(const tally_heads *h)
{
    tally_split_heads s = {h, .heads = h->o->heads};

    while (tally_heads_next_sequence(h, &s.sequence)) {
        if (!h->o->capacity) tally_split_share_keys(&s, load_shared_keys);
        tally_split_share(&s, attend_blocks);
    }
}

static tally_status run(const tally_call *c)
{
    tally_heads h;
    workspace cached;

    tally_heads_open(&h, c, POSITIONS);
    if (h.tokens == 0) return TALLY_OK;
    for (size_t i = 0; h.o->capacity && i < h.kv_heads; i++) {
        place_keys(&h, shared_keys(&h, i), &cached);
        load_keys(&h, &(tally_head_task){.kv_head = i}, (tally_span){0, h.length},
                  &cached);
    }
    if (tally_heads_should_split(&h))
        run_split(&h);
    else
        tally_heads_share(&h, start_of(&h) + h.length, work);
    return TALLY_OK;
}

/* Makes the graph fail if y has a KV cache. */
static bool refuses_cache(tally_graph *g, const tally_node *y)
{
    if (!((const tally_attend_options *)y->options)->capacity) return false;
    tally_graph_refuse(g, TALLY_UNSUPPORTED,
                       "attention with a KV cache has no derivative or definition");
    return true;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[QKV], y, y + 1, dy[0], y->x[POSITIONS]};

    if (refuses_cache(g, y)) return;
    if (dy[1]) {
        tally_graph_refuse(
            g, TALLY_UNSUPPORTED,
            "the saved softmax statistics of attention have no derivative");
        return;
    }
    dx[0] = tally_apply(g, &tally_op_attend_back, y->options, 3 + y->operands, x);
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    if (!refuses_cache(g, y)) tally_attend_define(g, y, to);
}

const tally_operation tally_op_attend = {
    .about = {.name = "attend",
              .brief = "multi-head self-attention, with an optional KV cache",
              .options_size = sizeof(tally_attend_options)},
    .results = 2,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = workspace_bytes,
};
