/* shards.c — data partitions: training samples that belong to one rank or client.
 *
 * Rank 0 reads the labels, assigns the shuffled samples and broadcasts the result,
 * which depends only on the seed.  A rank without samples gets one from the rank with
 * the most, if there are enough. */

#include "parallel/partition/shards.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/text.h"
#include "comm/comm.h"
#include "data/sequences.h"
#include "data/source.h"
#include "data/sparse_rows.h"
#include "kernels/random/gamma.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const tally_about *const members[] = {
#define SHARDS(name) &tally_shards_##name.about,
#include "parallel/partition/list.def"
#undef SHARDS
    NULL};

const tally_family tally_shards_family = {
    .name = "shards",
    .flag = "--shards",
    .brief = "data partition: which rank owns which training samples",
    .members = members,
};

/* ---- random proportions ---- */

void shards_sample_dirichlet(uint64_t seed, uint64_t which, double alpha, size_t n,
                             double *share)
{
    double limit = -(double)INFINITY, sum = 0;

    for (size_t i = 0; i < n; i++) {
        share[i] = tally_random_log_gamma(seed, TALLY_FOR_SHARDS, which, i * 64, alpha);
        limit = fmax(limit, share[i]);
    }
    for (size_t i = 0; i < n; i++)
        sum += share[i] = tally_math_exp(share[i] - limit);
    for (size_t i = 0; i < n; i++)
        share[i] /= sum;
}

size_t shards_find(const double *share, size_t n, double at)
{
    size_t i = 0;

    for (; i + 1 < n && at >= share[i]; i++)
        at -= share[i];
    return i;
}

/* ---- the assignment, on rank 0 ---- */

enum { FETCH_BATCH = 256 };

/* label[k] becomes the label of training sample k. */
static tally_status read_labels(const tally_source *s, const tally_sampler *p,
                                int32_t *label)
{
    if (tally_sequences_of(s)) { /* examples of tokens have no class */
        memset(label, 0, p->train_count * sizeof *label);
        return TALLY_OK;
    }
    const size_t labels = s->labels ? s->labels : 1;
    tally_sampler whole = *p;
    TALLY_SCOPED tally_real *x = tally_allocate(
        tally_sparse_source_of(s) ? 0 : FETCH_BATCH * s->features, sizeof *x);
    TALLY_SCOPED int32_t *y = tally_allocate(FETCH_BATCH * labels, sizeof *y);

    if (!x || !y) return TALLY_FAIL(MEMORY, "no memory for the labels of shards");
    whole.size = 1;
    for (uint64_t first = 0; first < p->train_count; first += FETCH_BATCH) {
        uint64_t rows[FETCH_BATCH], count = p->train_count - first;
        size_t n = count < FETCH_BATCH ? (size_t)count : FETCH_BATCH;

        tally_sampler_rows(&whole, TALLY_TRAIN, 0, first, n, rows);
        TALLY_TRY(tally_fetch_labels(s, TALLY_TRAIN, rows, n, x, y));
        for (size_t i = 0; i < n; i++)
            label[first + i] = s->classes > 1 ? y[i * labels] : 0; /* regression */
    }
    return TALLY_OK;
}

/* Returns the sample at position k of the shuffled order. */
static uint64_t row_at(const shards_assignment *a, uint64_t k)
{
    return tally_random_permute(a->seed, TALLY_FOR_SHARDS, UINT64_MAX, a->rows, k);
}

static void fill_empty_ranks(const shards_assignment *a, uint64_t *count)
{
    for (size_t r = 0; r < a->ranks && a->rows >= a->ranks; r++) {
        size_t largest = 0, k = 0;

        if (count[r]) continue;
        for (size_t q = 1; q < a->ranks; q++)
            if (count[q] > count[largest]) largest = q;
        while (a->owner[k] != (int32_t)largest)
            k++;
        a->owner[k] = (int32_t)r;
        count[largest]--;
        count[r]++;
    }
}

/* Fills in owner[row], and the counts of the shards. */
static tally_status partition(tally_shards *shards, const tally_shards_ops *ops,
                              const void *options, const tally_source *s,
                              const tally_sampler *p, int32_t *owner)
{
    const size_t rows = p->train_count;
    TALLY_SCOPED int32_t *label = tally_allocate(3 * rows, sizeof *label);

    shards->classes = s->classes;
    shards->histogram = calloc(shards->ranks * s->classes, sizeof *shards->histogram);
    if (!label || !shards->histogram)
        return TALLY_FAIL(MEMORY, "no memory for %zu samples", rows);
    int32_t *shuffled = label + rows;
    const shards_assignment a = {.ranks = shards->ranks,
                                 .rows = rows,
                                 .classes = s->classes,
                                 .seed = p->seed,
                                 .label = shuffled,
                                 .owner = shuffled + rows};

    TALLY_TRY(read_labels(s, p, label));
    for (size_t k = 0; k < rows; k++)
        shuffled[k] = label[row_at(&a, k)];
    TALLY_TRY(ops->assign(options, &a));
    for (size_t k = 0; k < rows; k++)
        shards->count[a.owner[k]]++;
    fill_empty_ranks(&a, shards->count);
    for (size_t k = 0; k < rows; k++) {
        owner[row_at(&a, k)] = a.owner[k];
        shards->histogram[(size_t)a.owner[k] * s->classes + (size_t)shuffled[k]]++;
    }
    return TALLY_OK;
}

/* ---- on all ranks ---- */

static tally_status list_own_rows(tally_shards *shards, int rank, const int32_t *owner,
                                  size_t rows)
{
    size_t next = 0;

    shards->mine = calloc(shards->count[rank] + 1, sizeof *shards->mine);
    if (!shards->mine)
        return TALLY_FAIL(MEMORY, "no memory for the samples of rank %d", rank);
    for (size_t i = 0; i < rows; i++)
        if (owner[i] == rank) shards->mine[next++] = i;
    return TALLY_OK;
}

/* Lists the samples of every client, since a rank simulates different ones in turn. */
static tally_status list_all_rows(tally_shards *shards, const int32_t *owner,
                                  size_t rows)
{
    TALLY_SCOPED uint64_t *next = tally_allocate(shards->ranks, sizeof *next);
    uint64_t sum = 0;

    shards->mine = calloc(rows + 1, sizeof *shards->mine);
    shards->first = calloc(shards->ranks, sizeof *shards->first);
    shards->turn = calloc(1, sizeof *shards->turn);
    if (!next || !shards->mine || !shards->first || !shards->turn)
        return TALLY_FAIL(MEMORY, "no memory for the samples of %zu owners",
                          shards->ranks);
    for (size_t q = 0; q < shards->ranks; sum += shards->count[q++])
        next[q] = shards->first[q] = sum;
    for (size_t i = 0; i < rows; i++)
        shards->mine[next[owner[i]]++] = i;
    return TALLY_OK;
}

static tally_status open_all(tally_shards *shards, const tally_shards_ops *ops,
                             const void *options, tally_comm *c, const tally_source *s,
                             const tally_sampler *p)
{
    bool has_clients = shards->ranks > 0;
    size_t rows = p->train_count;
    TALLY_SCOPED int32_t *owner = tally_allocate(rows, sizeof *owner);

    if (!has_clients) shards->ranks = (size_t)c->size;
    shards->count = calloc(shards->ranks, sizeof *shards->count);
    if (!owner || !shards->count)
        return tally_agree(c, TALLY_FAIL(MEMORY, "no memory for %zu samples", rows));
    TALLY_TRY(tally_agree(c, c->rank ? TALLY_OK
                                     : partition(shards, ops, options, s, p, owner)));
    TALLY_TRY(comm_broadcast(c, 0, owner, rows * sizeof *owner));
    TALLY_TRY(
        comm_broadcast(c, 0, shards->count, shards->ranks * sizeof *shards->count));
    return has_clients ? list_all_rows(shards, owner, rows)
                       : list_own_rows(shards, c->rank, owner, rows);
}

tally_status tally_shards_open(const char *spec, uint64_t owners, tally_comm *c,
                               const tally_source *s, tally_sampler *p)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_shards_family, spec, &about, &options));
    const tally_shards_ops *ops = (const void *)about;
    tally_shards *shards = ops->assign ? calloc(1, sizeof *shards) : NULL;
    tally_status status = TALLY_OK;
    if (ops->assign && !(s && s->ops && s->ops->fetch))
        status = TALLY_FAIL(OPTION, "shards %s needs a data source with samples",
                            about->name);
    else if (ops->assign && !shards)
        status = TALLY_FAIL(MEMORY, "no memory for shards");
    if (ops->assign) status = tally_agree(c, status);
    if (shards) *shards = (tally_shards){.room = shards, .ranks = owners};
    p->shards = shards;
    if (!status && shards && s && s->ops && s->ops->fetch)
        status = open_all(shards, ops, options, c, s, p);
    tally_options_close(about, options);
    return status;
}

tally_status tally_shards_open_for_workers(const char *spec, tally_comm *c,
                                           const tally_source *s, tally_sampler *p)
{
    TALLY_TRY(tally_shards_open(spec, (uint64_t)p->size, c, s, p));
    if (!p->shards) return TALLY_OK;
    tally_shards *shards = p->shards->room;

    free(shards->turn);
    shards->turn = NULL;
    return TALLY_OK;
}

void tally_shards_close(const tally_shards *shards)
{
    if (!shards || shards->order) return;
    free(shards->count);
    free(shards->mine);
    free(shards->first);
    free(shards->turn);
    free(shards->histogram);
    free(shards->room);
}

tally_status tally_shards_write(const tally_shards *shards, const char *folder)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/shards.csv", folder));
    const size_t columns = shards->classes;
    size_t limit = (shards->ranks + 1) * (columns + 2) * 21, used = 0;
    char *text = malloc(limit);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for %s", path);
    tally_text_append(text, limit, &used, shards->first ? "client,rows" : "rank,rows");
    for (size_t c = 0; c < columns; c++)
        tally_text_append(text, limit, &used, ",%zu", c);
    for (size_t r = 0; r < shards->ranks; r++) {
        tally_text_append(text, limit, &used, "\n%zu,%llu", r,
                          (unsigned long long)shards->count[r]);
        for (size_t c = 0; c < columns; c++)
            tally_text_append(text, limit, &used, ",%llu",
                              (unsigned long long)shards->histogram[r * columns + c]);
    }
    tally_text_append(text, limit, &used, "\n");
    tally_status status = tally_file_replace(path, text, used);
    free(text);
    return status;
}
