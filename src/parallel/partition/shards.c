/* shards.c — training rows that stay with one rank.
 *
 * Rank 0 reads the labels, deals the rows in a random order and tells the others: a row
 * is given once, by the seed alone.  A rank whose lot is empty gets a row of the one with
 * the most, as long as there are enough. */

#include "parallel/partition/shards.h"

#include "base/file.h"
#include "base/text.h"
#include "kernels/random/gamma.h"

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
    .brief = "whose training rows are whose",
    .members = members,
};

/* ---- draws ---- */

void shards_sample_dirichlet(uint64_t seed, uint64_t which, double alpha, size_t n,
                             double *share)
{
    double most = -(double)INFINITY, sum = 0;

    for (size_t i = 0; i < n; i++) {
        share[i] = tally_random_log_gamma(seed, TALLY_FOR_SHARDS, which, i * 64, alpha);
        most = fmax(most, share[i]);
    }
    for (size_t i = 0; i < n; i++)
        sum += share[i] = exp(share[i] - most);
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

/* ---- the deck, on rank 0 ---- */

enum { AT_A_TIME = 256 };

/* label[k] <- that of the row at place k. */
static tally_status read_labels(const tally_source *s, const tally_sampler *p,
                                int32_t *label)
{
    const size_t labels = s->labels ? s->labels : 1;
    tally_sampler whole = *p;
    tally_real *x = tally_allocate(AT_A_TIME * s->features, sizeof *x);
    int32_t *y = calloc(AT_A_TIME * labels, sizeof *y);
    tally_status status =
        x && y ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the labels of shards");

    whole.size = 1;
    for (uint64_t first = 0; x && y && !status && first < p->train_count;
         first += AT_A_TIME) {
        uint64_t rows[AT_A_TIME], left = p->train_count - first;
        size_t n = left < AT_A_TIME ? (size_t)left : AT_A_TIME;

        tally_sampler_rows(&whole, TALLY_TRAIN, 0, first, n, rows);
        status = s->ops->fetch(s, TALLY_TRAIN, rows, n, x, y);
        for (size_t i = 0; !status && i < n; i++)
            label[first + i] = s->classes > 1 ? y[i * labels] : 0; /* a number */
    }
    free(x);
    free(y);
    return status;
}

/* place k -> the row there, by a permutation. */
static uint64_t row_at(const shards_assignment *d, uint64_t k)
{
    return tally_random_permute(d->seed, TALLY_FOR_SHARDS, UINT64_MAX, d->rows, k);
}

static void leave_nobody_empty(const shards_assignment *d, uint64_t *left)
{
    for (size_t r = 0; r < d->ranks && d->rows >= d->ranks; r++) {
        size_t richest = 0, k = 0;

        if (left[r]) continue;
        for (size_t q = 1; q < d->ranks; q++)
            if (left[q] > left[richest]) richest = q;
        while (d->owner[k] != (int32_t)richest)
            k++;
        d->owner[k] = (int32_t)r;
        left[richest]--;
        left[r]++;
    }
}

static void count_rows(const shards_assignment *d, uint64_t *count)
{
    memset(count, 0, d->ranks * sizeof *count);
    for (size_t k = 0; k < d->rows; k++)
        count[d->owner[k]]++;
}

/* owner[row] <- who has it; label[row] is given. */
static tally_status deal(const tally_shards_ops *ops, const void *options,
                         shards_assignment *d, uint64_t *count, int32_t *owner,
                         const int32_t *label)
{
    int32_t *deck = malloc(2 * d->rows * sizeof *deck);
    tally_status status =
        deck ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %zu rows", d->rows);

    for (size_t k = 0; deck && k < d->rows; k++)
        deck[k] = label[row_at(d, k)];
    d->label = deck;
    d->owner = deck ? deck + d->rows : NULL;
    if (!status) status = ops->deal(options, d);
    if (!status) count_rows(d, count);
    if (!status) leave_nobody_empty(d, count);
    for (size_t k = 0; !status && k < d->rows; k++)
        owner[row_at(d, k)] = d->owner[k];
    free(deck);
    return status;
}

static tally_status deal_all(tally_shards *h, const tally_shards_ops *ops,
                             const void *options, const tally_source *s,
                             const tally_sampler *p, int32_t *owner)
{
    shards_assignment d = {.ranks = h->ranks,
                           .rows = p->train_count,
                           .classes = s->classes,
                           .seed = p->seed};
    int32_t *label = calloc(d.rows, sizeof *label);

    h->classes = s->classes;
    h->histogram = calloc(h->ranks * h->classes, sizeof *h->histogram);
    tally_status status = label && h->histogram
                              ? TALLY_OK
                              : TALLY_FAIL(MEMORY, "no memory for %zu rows", d.rows);
    if (!status && label) status = read_labels(s, p, label);
    if (!status && label) status = deal(ops, options, &d, h->count, owner, label);
    for (size_t i = 0; label && h->histogram && !status && i < d.rows; i++)
        h->histogram[(size_t)owner[i] * h->classes + (size_t)label[i]]++;
    free(label);
    return status;
}

/* ---- on all ranks ---- */

static tally_status take_mine(tally_shards *h, int rank, const int32_t *owner,
                              size_t rows)
{
    size_t next = 0;

    h->mine = calloc(h->count[rank] + 1, sizeof *h->mine);
    if (!h->mine) return TALLY_FAIL(MEMORY, "no memory for the rows of rank %d", rank);
    for (size_t i = 0; i < rows; i++)
        if (owner[i] == rank) h->mine[next++] = i;
    return TALLY_OK;
}

/* Of all owners, since a rank stands now for one, now for another. */
static tally_status take_all(tally_shards *h, const int32_t *owner, size_t rows)
{
    uint64_t *next = calloc(h->ranks, sizeof *next), sum = 0;

    h->mine = calloc(rows + 1, sizeof *h->mine);
    h->first = calloc(h->ranks, sizeof *h->first);
    h->turn = calloc(1, sizeof *h->turn);
    bool there = next && h->mine && h->first && h->turn;
    for (size_t q = 0; there && q < h->ranks; sum += h->count[q++])
        next[q] = h->first[q] = sum;
    for (size_t i = 0; there && i < rows; i++)
        h->mine[next[owner[i]]++] = i;
    free(next);
    return there ? TALLY_OK
                 : TALLY_FAIL(MEMORY, "no memory for the rows of %zu owners", h->ranks);
}

static tally_status open_all(tally_shards *h, const tally_shards_ops *ops,
                             const void *options, tally_comm *c, const tally_source *s,
                             const tally_sampler *p)
{
    bool hosted = h->ranks > 0;
    size_t rows = p->train_count;
    int32_t *owner = malloc((rows + 1) * sizeof *owner);

    if (!hosted) h->ranks = (size_t)c->size;
    h->count = calloc(h->ranks, sizeof *h->count);
    tally_status status = owner && h->count
                              ? TALLY_OK
                              : TALLY_FAIL(MEMORY, "no memory for %zu rows", rows);
    if (!status && owner && c->rank == 0)
        status = deal_all(h, ops, options, s, p, owner);
    status = tally_agree(c, status);
    if (!status) status = tally_broadcast(c, 0, owner, rows * sizeof *owner);
    if (!status) status = tally_broadcast(c, 0, h->count, h->ranks * sizeof *h->count);
    if (!status && owner && h->count)
        status = hosted ? take_all(h, owner, rows) : take_mine(h, c->rank, owner, rows);
    free(owner);
    return status;
}

tally_status tally_shards_open(const char *spec, uint64_t owners, tally_comm *c,
                               const tally_source *s, tally_sampler *p)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_shards_family, spec, &about, &options));
    const tally_shards_ops *ops = (const void *)about;
    tally_shards *h = ops->deal ? calloc(1, sizeof *h) : NULL;
    tally_status status = TALLY_OK;
    if (ops->deal && !(s && s->ops && s->ops->fetch))
        status = TALLY_FAIL(OPTION, "shards %s needs data with rows", about->name);
    else if (ops->deal && !h)
        status = TALLY_FAIL(MEMORY, "no memory for shards");
    if (ops->deal) status = tally_agree(c, status);
    if (h) *h = (tally_shards){.room = h, .ranks = owners};
    p->shards = h;
    if (!status && h && s && s->ops && s->ops->fetch)
        status = open_all(h, ops, options, c, s, p);
    tally_options_close(about, options);
    return status;
}

void tally_shards_close(const tally_shards *shards)
{
    if (!shards) return;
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
    size_t most = (shards->ranks + 1) * (columns + 2) * 21, used = 0;
    char *text = malloc(most);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for %s", path);
    tally_text_append(text, most, &used, shards->first ? "client,rows" : "rank,rows");
    for (size_t c = 0; c < columns; c++)
        tally_text_append(text, most, &used, ",%zu", c);
    for (size_t r = 0; r < shards->ranks; r++) {
        tally_text_append(text, most, &used, "\n%zu,%llu", r,
                          (unsigned long long)shards->count[r]);
        for (size_t c = 0; c < columns; c++)
            tally_text_append(text, most, &used, ",%llu",
                              (unsigned long long)shards->histogram[r * columns + c]);
    }
    tally_text_append(text, most, &used, "\n");
    tally_status status = tally_file_replace(path, text, used);
    free(text);
    return status;
}
