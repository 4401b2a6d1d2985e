/* attend_back.c — the gradient of attend.c; it recomputes the scores.
 *
 *     p[i][j] = exp(s[i][j] - l[i]),  e[i][j] = p[i][j] (<dy[i], v[j]> - <dy[i], y[i]>)
 *     dq[i] = scale sum of e[i][j] k[j],  dk[j] = scale sum of e[i][j] q[i]
 *     dv[j] = sum of p[i][j] dy[i]
 *
 * Dao et al., FlashAttention, 2022, arXiv:2205.14135, algorithm 4 in appendix B.  Query
 * heads that share keys compute their dk and dv apart; these are then added in order.
 * Operands: the input of attend, its results y and l, dy, and packed positions. */

#include "graph/graph.h"
#include "graph/op/heads.h"
#include "kernels/vector/ranges.h"

enum { QKV, Y, LOG_SUM, DY, POSITIONS };

/* The matrices of a task; transposed if the name ends in t. */
typedef struct workspace {
    tally_panels q, dy, dq, p, e; /* of one block of queries */
    tally_panels kt, vt, k, dk, dv;
    tally_prefetcher next;
} workspace;

static size_t values_per_thread(const tally_heads *h)
{
    return TALLY_QUERIES * (3 * h->padded + 2 * h->stride) +
           (2 * h->width + 3 * h->padded) * h->keys;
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
    r.kt = tally_take_transposed(h, &at);
    r.vt = tally_take_transposed(h, &at);
    r.k = tally_take_keys(h, &at);
    r.dk = tally_take_keys(h, &at);
    r.dv = tally_take_keys(h, &at);
    return r;
}

/* With grouped queries: tokens × (dk, dv) × query heads × width. */
static tally_real *partial_sums(const tally_heads *h)
{
    return (tally_real *)h->call->room + h->threads * values_per_thread(h);
}

static size_t workspace_bytes(const tally_call *c)
{
    tally_heads h;

    tally_heads_open(&h, c, POSITIONS);
    const size_t sums = h.group > 1 ? h.tokens * 2 * h.o->heads * h.width : 0;

    return (h.threads * values_per_thread(&h) + sums) * sizeof(tally_real);
}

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

/* The block of queries from token `first` of the sequence on. */
static void backward_block(const tally_heads *h, const tally_head_task *t, workspace *r,
                           size_t first)
{
    const tally_call *c = h->call;
    const size_t heads = h->o->heads, count = least(t->length - first, h->queries);
    const size_t at = (t->first + first) * heads + t->head;
    const size_t q = tally_queries_at(h, t) + first * h->step;
    const tally_key_range keys = tally_keys_of(h, first, count);
    const tally_product scores = {count, keys.padded, h->width};
    const tally_product per_key = {keys.count, h->padded, count};
    const tally_factor pt = {r->p.at, 1, h->stride}, et = {r->e.at, 1, h->stride};
    /* clang-format off */
    const tally_panel_product before[] = {
        {scores, tally_as_factor(r->q), tally_panels_from(r->kt, 0, keys.begin), r->p},
        {scores, tally_as_factor(r->dy), tally_panels_from(r->vt, 0, keys.begin), r->e},
    };
    const tally_panel_product after[] = {
        {{count, h->padded, keys.count}, tally_as_factor(r->e),
         tally_panels_from(r->k, keys.begin, 0), r->dq},
        {per_key, et, r->q, tally_panels_from(r->dk, keys.begin, 0), .add = true},
        {per_key, pt, r->dy, tally_panels_from(r->dv, keys.begin, 0), .add = true},
    };
    /* clang-format on */
    tally_real log_sum[TALLY_QUERIES];

    tally_panels_copy(r->q, c->x[QKV]->at + q, h->step, count, h->width, h->scale);
    tally_panels_copy(r->dy, c->x[DY]->at + at * h->width, heads * h->width, count,
                      h->width, 1);
    for (size_t i = 0; i < 2; i++)
        tally_panels_multiply(&before[i], h->o->uses_fma, &r->next);
    for (size_t i = 0; i < count; i++) {
        tally_mask_scores(h, keys, first + i, r->p.at + i * h->stride);
        log_sum[i] = c->x[LOG_SUM]->at[at + i * heads];
    }
    tally_exponentiate(h, count, r->p.at, keys.padded, log_sum);
    for (size_t i = 0; i < count; i++) {
        const tally_real *y = c->x[Y]->at + (at + i * heads) * h->width;

        softmax_gradient(r->p.at + i * h->stride, r->e.at + i * h->stride, keys.padded,
                         tally_sum_across(r->dy.at + i * h->padded, y, h->width));
    }
    for (size_t i = 0; i < 3; i++)
        tally_panels_multiply(&after[i], h->o->uses_fma, &r->next);
    tally_panels_read(r->dq, count, h->width, h->scale, c->y[0]->at + q, h->step);
}

static void load_keys(const tally_heads *h, const tally_head_task *t,
                      const workspace *r)
{
    const tally_real *k = h->call->x[QKV]->at + tally_keys_at(h, t);

    tally_panels_copy(r->k, k, h->step, t->length, h->width, 1);
    tally_panels_transpose(r->kt, 0, k, h->step, t->length, h->width);
    tally_panels_transpose(r->vt, 0, k + h->kv_heads * h->width, h->step, t->length,
                           h->width);
}

static void store_keys(const tally_heads *h, const tally_head_task *t,
                       const workspace *r)
{
    const size_t all = h->o->heads * h->width, step = h->group > 1 ? 2 * all : h->step;
    tally_real *dk = h->group > 1
                         ? partial_sums(h) + t->first * step + t->head * h->width
                         : h->call->y[0]->at + tally_keys_at(h, t);

    tally_panels_read(r->dk, t->length, h->width, 1, dk, step);
    tally_panels_read(r->dv, t->length, h->width, 1, dk + all, step);
}

static void work(void *heads, size_t thread)
{
    tally_heads *h = heads;
    workspace r = workspace_of(h, thread);

    for (tally_head_task t = {0}; tally_heads_next(h, &t);) {
        const size_t bytes = t.length * TALLY_PANEL * sizeof(tally_real);

        if (t.has_new_keys) load_keys(h, &t, &r);
        prefetch_after(h, t, &r.next);
        for (size_t k = 0; k < h->padded; k += TALLY_PANEL) {
            memset(tally_panels_from(r.dk, 0, k).at, 0, bytes);
            memset(tally_panels_from(r.dv, 0, k).at, 0, bytes);
        }
        for (size_t i = 0; i < t.length; i += h->queries)
            backward_block(h, &t, &r, i);
        store_keys(h, &t, &r);
    }
}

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
