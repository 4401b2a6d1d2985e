/* attend_back.c — the gradient of attend.c; it recomputes the scores.
 *
 *     p[i][j] = exp(s[i][j] - l[i]),  e[i][j] = p[i][j] (<dy[i], v[j]> - <dy[i], y[i]>)
 *     dq[i] = scale sum of e[i][j] k[j],  dk[j] = scale sum of e[i][j] q[i]
 *     dv[j] = sum of p[i][j] dy[i]
 *
 * Dao et al., FlashAttention, 2022, arXiv:2205.14135, algorithm 4 in appendix B.  Query
 * heads that share keys compute their dk and dv apart; these are then added in order.
 * With soft-capped scores, e is also multiplied by 1 - (s / cap)^2.
 *
 * If heads are split (heads.h), a first pass over the blocks of queries computes dq and stores p
 * and e, and a second over the panels of keys computes dk and dv from them.
 *
 * Operands: the input of attend, its results y and l, dy, and packed positions. */

#include "graph/graph.h"
#include "graph/op/heads.h"

enum { QKV, Y, LOG_SUM, DY, POSITIONS };

/* The matrices of a task; transposed if the name ends in t. */
typedef struct workspace {
    tally_panels q, dy, dq, p, e; /* of one block of queries */
    tally_panels kt, vt, k, dk, dv;
    tally_prefetcher next;
} workspace;

/* The workspace, in values, of one key head: kt, vt and k. */
static size_t key_values(const tally_heads *h)
{
    return (2 * h->width + h->padded) * h->keys;
}

static void place_keys(const tally_heads *h, tally_real *at, workspace *r)
{
    r->kt = tally_take_transposed(h, &at);
    r->vt = tally_take_transposed(h, &at);
    r->k = tally_take_keys(h, &at);
}

static size_t values_per_thread(const tally_heads *h)
{
    return TALLY_QUERIES * (3 * h->padded + 2 * h->stride) + 2 * h->padded * h->keys +
           key_values(h);
}

static workspace workspace_of(const tally_heads *h, size_t thread)
{
    tally_real *at = (tally_real *)h->call->room + thread * values_per_thread(h);
    workspace r = {0};

    r.q = tally_take_block(&at, h->padded);
    r.dy = tally_take_block(&at, h->padded);
    r.dq = tally_take_block(&at, h->padded);
    r.p = tally_take_block(&at, h->stride);
    r.e = tally_take_block(&at, h->stride);
    r.dk = tally_take_keys(h, &at);
    r.dv = tally_take_keys(h, &at);
    place_keys(h, at, &r);
    return r;
}

/* With grouped queries: tokens × (dk, dv) × query heads × width. */
static tally_real *partial_sums(const tally_heads *h)
{
    return (tally_real *)h->call->room + h->threads * values_per_thread(h);
}

static size_t unsplit_values(const tally_heads *h)
{
    const size_t sums = h->group > 1 ? h->tokens * 2 * h->o->heads * h->width : 0;

    return h->threads * values_per_thread(h) + tally_attend_padded(sums);
}

/* ---- what split heads store between the passes ---- */

enum {
    MAX_SPLIT_LENGTH = 4096,
    STORED_VALUES = 8 << 20 /* unless one head has more */
};

static bool may_split(const tally_heads *h)
{
    return tally_heads_may_split(h) && h->length <= MAX_SPLIT_LENGTH;
}

/* p and e are triangles of panels.  A panel begins with the first block of queries that can
 * see it, at most TALLY_QUERIES rows above the diagonal.  Bidirectional ones are squares. */
static size_t triangle_offset(const tally_heads *h, size_t panel)
{
    if (h->o->bidirectional) return TALLY_PANEL * panel * h->keys;
    return TALLY_PANEL * panel *
           (2 * (h->keys + TALLY_QUERIES) + TALLY_PANEL - TALLY_PANEL * panel) / 2;
}

static tally_real *in_triangle(const tally_heads *h, tally_real *triangle, size_t query,
                               size_t key)
{
    return triangle + triangle_offset(h, key / TALLY_PANEL) +
           (h->o->bidirectional ? query : query + TALLY_QUERIES - key) * TALLY_PANEL;
}

static size_t values_per_head(const tally_heads *h)
{
    return 2 * (h->keys * h->padded + triangle_offset(h, h->keys / TALLY_PANEL));
}

static size_t heads_at_once(const tally_heads *h)
{
    return tally_min(tally_max(STORED_VALUES / values_per_head(h), 1), h->o->heads);
}

static tally_real *shared_keys(const tally_heads *h, size_t kv_head)
{
    return (tally_real *)h->call->room + unsplit_values(h) + kv_head * key_values(h);
}

typedef struct stored_head {
    tally_panels q, dy;
    tally_real *p, *e;
} stored_head;

static stored_head stored_of(const tally_split_heads *s, size_t head)
{
    const tally_heads *h = s->h;
    tally_real *at =
        shared_keys(h, h->kv_heads) + (head - s->first_head) * values_per_head(h);
    stored_head stored;

    stored.q = tally_take(&at, h->keys * h->padded, h->padded, TALLY_PANEL);
    stored.dy = tally_take(&at, h->keys * h->padded, h->padded, TALLY_PANEL);
    stored.p = at;
    stored.e = at + triangle_offset(h, h->keys / TALLY_PANEL);
    return stored;
}

static size_t workspace_bytes(const tally_call *c)
{
    tally_heads h;

    tally_heads_open(&h, c, POSITIONS);
    const size_t split = may_split(&h) ? h.kv_heads * key_values(&h) +
                                             heads_at_once(&h) * values_per_head(&h)
                                       : 0;

    return (unsplit_values(&h) + split) * sizeof(tally_real);
}

/* ---- a block of queries ---- */

/* e <- p (e - along), for whole panels. */
static void softmax_gradient(const tally_real *p, tally_real *e, size_t n,
                             tally_real along)
{
    for (size_t j = 0; j < n; j += TALLY_LANES)
        store(load(p + j) * (load(e + j) - along), e + j);
}

/* Prefetches where the gradients of t go, and what this thread will probably read next. */
static void prefetch_after(const tally_heads *h, tally_head_task t, tally_prefetcher *p)
{
    const tally_call *c = h->call;
    const size_t tiles = tally_head_tiles(h, &t, 5), all = h->o->heads * h->width;
    const size_t to_values = h->kv_heads * h->width;
    tally_runs blocks[8];
    size_t n = 0;

    if (h->group == 1) {
        const tally_real *dk = c->y[0]->at + tally_keys_at(h, &t);

        blocks[n++] = tally_head_runs(h, &t, dk, h->step);
        blocks[n++] = tally_head_runs(h, &t, dk + to_values, h->step);
    }
    if (tally_heads_seek(h, &t, t.number + h->threads)) {
        const size_t q = tally_queries_at(h, &t), y = t.first * all + t.head * h->width;
        const tally_real *k = c->x[QKV]->at + tally_keys_at(h, &t);

        blocks[n++] = tally_head_runs(h, &t, c->y[0]->at + q, h->step);
        blocks[n++] = tally_head_runs(h, &t, c->x[QKV]->at + q, h->step);
        blocks[n++] = tally_head_runs(h, &t, c->x[Y]->at + y, all);
        blocks[n++] = tally_head_runs(h, &t, c->x[DY]->at + y, all);
        if (t.has_new_keys) {
            blocks[n++] = tally_head_runs(h, &t, k, h->step);
            blocks[n++] = tally_head_runs(h, &t, k + to_values, h->step);
        }
    }
    tally_prefetcher_start(p, blocks, n, tiles);
}

/* Prefetches dq of the block from token `first` on, and the operands of the next. */
static void prefetch_block(const tally_heads *h, const tally_head_task *t, size_t first,
                           tally_prefetcher *p)
{
    const tally_call *c = h->call;
    const size_t all = h->o->heads * h->width, next = first + h->queries;
    const size_t q = tally_queries_at(h, t), y = t->first * all + t->head * h->width;
    const tally_runs blocks[] = {
        tally_block_runs(h, tally_head_runs(h, t, c->x[Y]->at + y, all), next),
        tally_block_runs(h, tally_head_runs(h, t, c->x[DY]->at + y, all), next),
        tally_block_runs(h, tally_head_runs(h, t, c->x[QKV]->at + q, h->step), next),
        tally_block_runs(h, tally_head_runs(h, t, c->y[0]->at + q, h->step), first),
    };

    tally_prefetcher_start(p, blocks, 4, 4 * (size_t)TALLY_QUERIES);
}

/* p, e and dq of the block from token `first` of the sequence on. */
static void backward_queries(const tally_heads *h, const tally_head_task *t,
                             workspace *r, size_t first)
{
    const tally_call *c = h->call;
    const size_t heads = h->o->heads, count = least(t->length - first, h->queries);
    const size_t at = (t->first + first) * heads + t->head;
    const size_t q = tally_queries_at(h, t) + first * h->step;
    const tally_key_range keys = tally_keys_of(h, t, first, count);
    const tally_product scores = {count, keys.padded, h->width};
    /* clang-format off */
    const tally_panel_product before[] = {
        {scores, tally_as_factor(r->q), tally_panels_from(r->kt, 0, keys.begin), r->p},
        {scores, tally_as_factor(r->dy), tally_panels_from(r->vt, 0, keys.begin), r->e},
    };
    const tally_panel_product dq = {
        {count, h->padded, keys.count}, tally_as_factor(r->e),
        tally_panels_from(r->k, keys.begin, 0), r->dq};
    /* clang-format on */
    tally_real log_sum[TALLY_QUERIES] = {0}, along[TALLY_QUERIES];

    tally_panels_copy(r->q, c->x[QKV]->at + q, h->step, count, h->width, h->scale);
    tally_panels_copy(r->dy, c->x[DY]->at + at * h->width, heads * h->width, count,
                      h->width, 1);
    for (size_t i = 0; i < 2; i++)
        tally_panels_multiply(&before[i], h->o->uses_fma, &r->next);
    for (size_t i = 0; i < count; i++) {
        const tally_real *y = c->x[Y]->at + (at + i * heads) * h->width;
        tally_real *s = r->p.at + i * h->stride;

        along[i] = tally_sum_across(r->dy.at + i * h->padded, y, h->width);
        if (h->o->cap > 0) {
            tally_cap_scores(h, keys.padded, s, r->e.at + i * h->stride, along[i]);
            along[i] = 0;
        }
        tally_mask_scores(h, keys, first + i, s);
        log_sum[i] = c->x[LOG_SUM]->at[at + i * heads];
    }
    tally_exponentiate(h, count, r->p.at, keys.padded, log_sum);
    for (size_t i = 0; i < count; i++)
        softmax_gradient(r->p.at + i * h->stride, r->e.at + i * h->stride, keys.padded,
                         along[i]);
    tally_panels_multiply(&dq, h->o->uses_fma, &r->next);
    tally_panels_read(r->dq, count, h->width, h->scale, c->y[0]->at + q, h->step);
}

/* to <- to + a b, where a is the transpose of p or e, and b holds dy or q. */
static void add_to_keys(const tally_heads *h, size_t keys, size_t queries,
                        tally_factor a, tally_panels b, tally_panels to,
                        tally_prefetcher *next)
{
    tally_panels_multiply(
        &(tally_panel_product){
            {keys, h->padded, queries},
            a, b, to, .add = true
    },
        h->o->uses_fma, next);
}

static void load_keys(const tally_heads *h, const tally_head_task *t, tally_span tokens,
                      const workspace *r)
{
    const tally_real *k =
        h->call->x[QKV]->at + tally_keys_at(h, t) + tokens.first * h->step;

    tally_panels_copy(tally_panels_from(r->k, tokens.first, 0), k, h->step,
                      tokens.count, h->width, 1);
    tally_panels_transpose(r->kt, tokens.first, k, h->step, tokens.count, h->width);
    tally_panels_transpose(r->vt, tokens.first, k + h->kv_heads * h->width, h->step,
                           tokens.count, h->width);
}

/* r->dk and r->dv begin with the first of these tokens. */
static void store_keys(const tally_heads *h, const tally_head_task *t,
                       tally_span tokens, const workspace *r)
{
    const size_t all = h->o->heads * h->width, step = h->group > 1 ? 2 * all : h->step;
    tally_real *dk = h->group > 1
                         ? partial_sums(h) + t->first * step + t->head * h->width
                         : h->call->y[0]->at + tally_keys_at(h, t);

    dk += tokens.first * step;
    tally_panels_read(r->dk, tokens.count, h->width, 1, dk, step);
    tally_panels_read(r->dv, tokens.count, h->width, 1, dk + all, step);
}

/* ---- whole heads ---- */

static void backward_block(const tally_heads *h, const tally_head_task *t, workspace *r,
                           size_t first)
{
    const size_t count = least(t->length - first, h->queries);
    const tally_key_range keys = tally_keys_of(h, t, first, count);

    if (tally_head_is_large(h, t)) prefetch_block(h, t, first, &r->next);
    backward_queries(h, t, r, first);
    add_to_keys(h, keys.count, count, (tally_factor){r->e.at, 1, h->stride}, r->q,
                tally_panels_from(r->dk, keys.begin, 0), &r->next);
    add_to_keys(h, keys.count, count, (tally_factor){r->p.at, 1, h->stride}, r->dy,
                tally_panels_from(r->dv, keys.begin, 0), &r->next);
}

static void work(void *heads, size_t thread)
{
    tally_heads *h = heads;
    workspace r = workspace_of(h, thread);

    for (tally_head_task t = {0}; tally_heads_next(h, &t);) {
        const size_t bytes = t.length * TALLY_PANEL * sizeof(tally_real);

        if (t.has_new_keys) load_keys(h, &t, (tally_span){0, t.length}, &r);
        if (!tally_head_is_large(h, &t)) prefetch_after(h, t, &r.next);
        for (size_t k = 0; k < h->padded; k += TALLY_PANEL) {
            memset(tally_panels_from(r.dk, 0, k).at, 0, bytes);
            memset(tally_panels_from(r.dv, 0, k).at, 0, bytes);
        }
        for (size_t i = 0; i < t.length; i += h->queries)
            backward_block(h, &t, &r, i);
        store_keys(h, &t, (tally_span){0, t.length}, &r);
    }
}

/* ---- split heads ---- */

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

static void store_scores(const tally_heads *h, const tally_head_task *t,
                         tally_panels block, size_t first, size_t count,
                         tally_real *triangle)
{
    const tally_key_range keys = tally_keys_of(h, t, first, count);

    for (size_t j = 0; j < keys.padded; j += TALLY_PANEL) {
        tally_real *to = in_triangle(h, triangle, first, keys.begin + j);

        for (size_t i = 0; i < count; i++)
            memcpy(to + i * TALLY_PANEL, block.at + i * block.row + j,
                   TALLY_PANEL * sizeof *to);
    }
}

static void first_pass(void *split, size_t thread)
{
    const tally_heads *h = ((const tally_split_heads *)split)->h;
    workspace r = workspace_of(h, thread);
    tally_head_task t;

    for (size_t first; tally_split_next_queries(split, &t, &first);) {
        const stored_head stored = stored_of(split, t.head);
        const size_t count = least(t.length - first, h->queries);

        place_keys(h, shared_keys(h, t.kv_head), &r);
        r.q = tally_panels_from(stored.q, first, 0);
        r.dy = tally_panels_from(stored.dy, first, 0);
        backward_queries(h, &t, &r, first);
        store_scores(h, &t, r.p, first, count, stored.p);
        store_scores(h, &t, r.e, first, count, stored.e);
    }
}

/* The terms come in the order of backward_block. */
static void sum_panel(const tally_split_heads *s, const tally_head_task *t, size_t key,
                      workspace *r)
{
    const tally_heads *h = s->h;
    const stored_head stored = stored_of(s, t->head);

    for (size_t first = h->o->bidirectional ? 0 : key / h->queries * h->queries;
         first < t->length; first += h->queries) {
        const size_t count = least(t->length - first, h->queries);
        const tally_key_range seen = tally_keys_of(h, t, first, count);
        const size_t keys = least(seen.begin + seen.count - key, TALLY_PANEL);

        if (seen.begin > key) return;
        add_to_keys(
            h, keys, count,
            (tally_factor){in_triangle(h, stored.e, first, key), 1, TALLY_PANEL},
            tally_panels_from(stored.q, first, 0), r->dk, &r->next);
        add_to_keys(
            h, keys, count,
            (tally_factor){in_triangle(h, stored.p, first, key), 1, TALLY_PANEL},
            tally_panels_from(stored.dy, first, 0), r->dv, &r->next);
    }
}

static void second_pass(void *split, size_t thread)
{
    tally_split_heads *s = split;
    const size_t panels = tally_divide_up(s->sequence.length, TALLY_PANEL);
    workspace r = workspace_of(s->h, thread);
    tally_head_task t;

    r.dk = r.q;
    r.dv = r.dy;
    for (size_t panel; tally_split_next(s, panels, &t, &panel);) {
        const size_t key = panel * TALLY_PANEL;

        memset(r.dk.at, 0, TALLY_PANEL * s->h->padded * sizeof *r.dk.at);
        memset(r.dv.at, 0, TALLY_PANEL * s->h->padded * sizeof *r.dv.at);
        sum_panel(s, &t, key, &r);
        store_keys(s->h, &t, (tally_span){key, least(t.length - key, TALLY_PANEL)}, &r);
    }
}

static void run_split(const tally_heads *h)
{
    tally_split_heads s = {h};

    while (tally_heads_next_sequence(h, &s.sequence)) {
        tally_split_share_keys(&s, load_shared_keys);
        for (s.first_head = 0; s.first_head < h->o->heads; s.first_head += s.heads) {
            s.heads = least(heads_at_once(h), h->o->heads - s.first_head);
            tally_split_share(&s, first_pass);
            tally_split_share(&s, second_pass);
        }
    }
}

/* ---- the operation ---- */

static void add_groups(const void *heads, size_t first, size_t end)
{
    const tally_heads *h = heads;
    const tally_real *restrict from =
        partial_sums(h) + first * 2 * h->o->heads * h->width;

    for (size_t i = first; i < end; i++)
        for (size_t head = 0; head < 2 * h->o->heads; head++, from += h->width) {
            tally_real *restrict to = h->call->y[0]->at + i * h->step +
                                      (h->o->heads + head / h->group) * h->width;

            if (head % h->group == 0)
                memcpy(to, from, h->width * sizeof *to);
            else
                for (size_t k = 0; k < h->width; k++)
                    to[k] += from[k];
        }
}

static tally_status run(const tally_call *c)
{
    tally_heads h;

    tally_heads_open(&h, c, POSITIONS);
    if (may_split(&h) && tally_heads_should_split(&h))
        run_split(&h);
    else
        tally_heads_share(&h, h.length, work);
    if (h.group > 1) tally_share_range(h.tokens, h.step, add_groups, &h);
    return TALLY_OK;
}

/* The derivative of the definition of y. */
static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *x[] = {dx->x[QKV], dx->x[POSITIONS]};
    tally_node *y = tally_apply(g, &tally_op_attend, dx->options, dx->operands - 3, x);

    tally_gradient(g, tally_definition(g, y), dx->x[DY], 1, x, to);
}

const tally_operation tally_op_attend_back = {
    .about = {.name = "attend_back",
              .brief = "gradient of attend",
              .options_size = sizeof(tally_attend_options)},
    .run = run,
    .define = define,
    .room = workspace_bytes,
};
