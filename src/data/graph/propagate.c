/* propagate.c — the features of a graph's nodes after 0, 1, ..., K hops.
 *
 *     row of node v = [H; S H; S^2 H; ...; S^K H] at v
 *
 * Wang, Yu, Chai, Chen and Zhao, Toward Quantized Model Parallelism for Graph-Augmented
 * MLPs Based on Gradient-Free ADMM Framework, 2022, arXiv:2105.09837, section III,
 * where columns are nodes: H, H S, ..., H S^(K-1); Chen, Bian and Bruna, On Graph
 * Neural Networks versus Graph-Augmented MLPs, 2020, arXiv:2010.15116.  The default of five
 * blocks follows the code of Wang et al.; their text has four.
 *
 * All nodes propagate, 64 columns of H at a time, and the rows of the samples are kept.  In
 * the cache of blocks such a slab is a unit, which has `count` rows for each hop.
 *
 * Work: K nnz(S) columns multiply-adds.  Memory: count (K + 1) columns unless they are in
 * the cache, and 2 × nodes × 64 while propagating. */

#include "data/graph/propagate.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/blocks/group.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { WIDTH = 64 }; /* columns at a time: a quarter of a page a node */

enum { BLOCK_ROWS = 4096 };

enum { PREFETCH_ENTRIES = 16 }; /* the neighbors in a large graph miss the caches */

/* The columns [first, first + count) of H. */
typedef struct slab {
    size_t first, count;
} slab;

static size_t width_of(const tally_csr *features)
{
    return features->columns < WIDTH ? features->columns : WIDTH;
}

static size_t count_slabs(const tally_csr *features)
{
    return (features->columns + WIDTH - 1) / WIDTH;
}

static slab slab_at(const tally_csr *features, size_t i)
{
    return (slab){i * WIDTH, tally_min(features->columns - i * WIDTH, WIDTH)};
}

double tally_hops_row_bytes(const tally_hops *h)
{
    return (double)h->count * (double)(h->hops + 1) * (double)h->features->columns *
           sizeof(tally_real);
}

static size_t workspace_bytes(const tally_hops *h)
{
    return 2 * h->features->rows * width_of(h->features) * sizeof(tally_real);
}

double tally_hops_work_bytes(const tally_hops *h)
{
    const tally_csr *m = h->features;

    if (!m->columns) return 0;
    return (double)workspace_bytes(h) + (double)(m->first[m->rows] + m->rows) *
                                            (sizeof(tally_real) + sizeof(uint32_t));
}

/* x: nodes × width <- a slab of H. */
static void spread(const tally_csr *features, slab s, tally_real *x)
{
    const size_t width = width_of(features);

    memset(x, 0, features->rows * width * sizeof *x);
    for (size_t v = 0; v < features->rows; v++)
        for (size_t k = tally_csr_find(features, v, s.first);
             k < features->first[v + 1] && features->column[k] < s.first + s.count; k++)
            x[v * width + features->column[k] - s.first] = features->value[k];
}

bool tally_hop(const tally_csr *s, size_t width, const tally_real *restrict x,
               tally_real *restrict y)
{
    tally_real broken = 0; /* 0 times what is not finite is not 0 */

    for (size_t v = 0; v < s->rows; v++) {
        tally_real *to = y + v * width;

        memset(to, 0, width * sizeof *to);
        for (size_t k = s->first[v]; k < s->first[v + 1]; k++) {
            const tally_real *from = x + (size_t)s->column[k] * width;

            if (k + PREFETCH_ENTRIES < s->first[s->rows])
                __builtin_prefetch(x + (size_t)s->column[k + PREFETCH_ENTRIES] * width);
            for (size_t c = 0; c < width; c++)
                to[c] += s->value[k] * from[c];
        }
        for (size_t c = 0; c < width; c++)
            broken += 0 * to[c];
    }
    return isfinite(broken);
}

/* to: a row every `stride` values <- the slab x at the nodes of some rows. */
static void gather(const tally_hops *h, slab s, const tally_real *x, tally_span rows,
                   size_t stride, tally_real *to)
{
    for (size_t i = 0; i < rows.count; i++)
        memcpy(to + i * stride, x + h->node[rows.first + i] * width_of(h->features),
               s.count * sizeof *x);
}

static tally_status add_blocks(const tally_hops *h, slab s, const tally_real *x,
                               tally_real *block, tally_unit_writer *w)
{
    const size_t each = tally_min(BLOCK_ROWS, h->s->rows);

    for (tally_span rows = {0}; rows.first < h->count; rows.first += each) {
        rows.count = tally_min(h->count - rows.first, each);
        gather(h, s, x, rows, s.count, block);
        TALLY_TRY(tally_unit_add_block(
            w, rows.count,
            &(tally_block_array){block, rows.count * s.count * sizeof *x}, 1));
    }
    return TALLY_OK;
}

/* Writes all hops of a slab to w, or if that is NULL to h->rows. */
static tally_status propagate(void *context, size_t unit, void *workspace,
                              tally_unit_writer *w)
{
    const tally_hops *h = context;
    const size_t nodes = h->s->rows, width = width_of(h->features),
                 columns = h->features->columns;
    const slab s = slab_at(h->features, unit);

    tally_real *x = workspace, *y = x + nodes * width;

    spread(h->features, s, x);
    for (size_t k = 0;; k++) {
        tally_real *swap = x;

        if (w)
            TALLY_TRY(add_blocks(h, s, x, y, w));
        else
            gather(h, s, x, (tally_span){0, h->count}, (h->hops + 1) * columns,
                   h->rows + k * columns + s.first);
        if (k == h->hops) return TALLY_OK;
        if (!tally_hop(h->s, width, x, y))
            return TALLY_FAIL(FORMAT,
                              "data graph: features are too large: they overflow "
                              "after %zu hop%s; use --data.features row",
                              k + 1, tally_text_plural(k + 1));
        x = y;
        y = swap;
    }
}

tally_status tally_hops_compute(tally_hops *h)
{
    const size_t row = (h->hops + 1) * h->features->columns;
    TALLY_SCOPED void *workspace = tally_allocate(workspace_bytes(h), 1);

    h->rows = tally_allocate(h->count * row + 1, sizeof *h->rows);
    if (!h->rows || !workspace)
        return TALLY_FAIL(MEMORY, "no memory for %zu rows of %zu features", h->count,
                          row);
    for (size_t i = 0; i < count_slabs(h->features); i++)
        TALLY_TRY(propagate(h, i, workspace, NULL));
    return TALLY_OK;
}

/* Every rank has the whole graph, so none waits for another or sends it blocks. */
tally_status tally_hops_store(tally_hops *h, uint64_t key, const char *folder)
{
    const size_t count = count_slabs(h->features);
    TALLY_SCOPED tally_unit *units = tally_allocate(count + 1, sizeof *units);
    const tally_data_group alone = tally_group_of_one(1);

    if (!units) return TALLY_FAIL(MEMORY, "no memory for a list of %zu units", count);
    for (size_t i = 0; i < count; i++)
        units[i] =
            (tally_unit){.offset = i,
                         .bytes = h->count * (h->hops + 1) *
                                  slab_at(h->features, i).count * sizeof(tally_real)};
    const tally_data_group *group = tally_group_set(&alone);
    const tally_status status = tally_block_store_open(
        &h->store, &(tally_store_input){.kind = "graph 1",
                                        .settings = key,
                                        .units = units,
                                        .count = count,
                                        .build = propagate,
                                        .workspace_bytes = workspace_bytes(h),
                                        .context = h,
                                        .persistent = true,
                                        .folder = folder});

    tally_group_set(group);
    return status;
}

void tally_hops_close(tally_hops *h)
{
    tally_block_store_close(h->store);
    free(h->rows);
    *h = (tally_hops){0};
}

tally_status tally_hops_row(const tally_hops *h, size_t i, tally_real *x)
{
    const size_t columns = h->features->columns, blocks = h->hops + 1;
    tally_cursor c = {0};

    if (h->rows) {
        memcpy(x, h->rows + i * blocks * columns, blocks * columns * sizeof *x);
        return TALLY_OK;
    }
    for (size_t j = 0; j < count_slabs(h->features) * blocks; j++) {
        const slab s = slab_at(h->features, j / blocks);

        TALLY_TRY(tally_store_seek(h->store, j * h->count + i, &c));
        memcpy(x + j % blocks * columns + s.first,
               (const tally_real *)c.array->at + c.row * s.count, s.count * sizeof *x);
    }
    return TALLY_OK;
}
