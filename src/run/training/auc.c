/* auc.c — the area under the ROC curve of a classifier with two classes.
 *
 *     AUC = P(margin of class 1 > margin of class 0) + P(they are equal) / 2
 *
 * The margins of the rarer class are all-gathered in chunks, and each rank finds them among its own
 * sorted margins of the other class.  The count of pairs is exact, and no rank holds all samples. */

#include "run/training/auc.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"

#include <math.h>
#include <stdlib.h>

enum { MAX_GATHERED = 1 << 20 };

static void record(const tally_loss *l, const tally_real *z, const int32_t *label,
                   size_t batch, size_t classes, double weight, tally_real *dz,
                   tally_score *score)
{
    auc_recorder *r = (auc_recorder *)(uintptr_t)l->ops;

    pthread_mutex_lock(&r->lock);
    for (size_t i = 0; !dz && classes == 2 && i < batch; i++) {
        auc_margins *m = &r->of_class[label[i] == 1];
        const float margin = (float)(z[2 * i + 1] - z[2 * i]);

        if (tally_array_reserve(&m->at, &m->capacity, m->count + 1, sizeof *m->at))
            tally_error_clear();
        else if (isfinite(margin))
            m->at[m->count++] = margin;
    }
    pthread_mutex_unlock(&r->lock);
    r->wrapped->score(&(tally_loss){r->wrapped, l->options}, z, label, batch, classes,
                      weight, dz, score);
}

void auc_start(auc_recorder *r, tally_loss *loss)
{
    *r = (auc_recorder){*loss->ops, loss->ops, loss};
    pthread_mutex_init(&r->lock, NULL);
    r->wrapper.score = record;
    loss->ops = &r->wrapper;
}

void auc_stop(auc_recorder *r)
{
    if (!r) return;
    r->loss->ops = r->wrapped;
    pthread_mutex_destroy(&r->lock);
}

static int compare(const void *first, const void *second)
{
    const float a = *(const float *)first, b = *(const float *)second;

    return (a > b) - (a < b);
}

/* 0 for NAN. */
static size_t count_below(const auc_margins *sorted, float x, bool or_equal)
{
    size_t first = 0, end = sorted->count;

    while (first < end) {
        const size_t middle = first + (end - first) / 2;

        if (or_equal ? sorted->at[middle] <= x : sorted->at[middle] < x)
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

/* *twice <- 2 for each pair in which any rank's `sent` margin exceeds a `kept` one, 1 for a tie. */
static tally_status count_pairs(tally_comm *c, const auc_margins *sent, size_t max_sent,
                                auc_margins *kept, uint64_t *twice)
{
    const size_t ranks = (size_t)c->size,
                 chunk = tally_min(max_sent, MAX_GATHERED / ranks + 1);
    TALLY_SCOPED float *own = tally_allocate((ranks + 1) * chunk, sizeof *own);

    if (!own) return tally_agree(c, TALLY_FAIL(MEMORY, "no memory for the AUC"));
    TALLY_TRY(tally_agree(c, TALLY_OK));
    float *all = own + chunk;

    if (kept->count) qsort(kept->at, kept->count, sizeof *kept->at, compare);
    for (size_t first = 0; first < max_sent; first += chunk) {
        for (size_t i = 0; i < chunk; i++)
            own[i] = first + i < sent->count ? sent->at[first + i] : (float)NAN;
        TALLY_TRY(comm_gather_all(c, own, chunk * sizeof *own, all));
        for (size_t i = 0; i < ranks * chunk; i++)
            *twice +=
                count_below(kept, all[i], false) + count_below(kept, all[i], true);
    }
    return TALLY_OK;
}

/* Keeps eight significant bits, and hides the order of the samples. */
static void round_margins(auc_margins *m)
{
    for (size_t i = 0; i < m->count; i++) {
        int exponent;
        const float fraction = frexpf(m->at[i], &exponent);

        m->at[i] = ldexpf(roundf(256 * fraction), exponent - 8);
    }
    if (m->count) qsort(m->at, m->count, sizeof *m->at, compare);
}

typedef struct class_counts {
    uint64_t total[2], max[2]; /* over the ranks */
} class_counts;

static void merge_counts(void *left, const void *right)
{
    class_counts *a = left;
    const class_counts *b = right;

    for (size_t i = 0; i < 2; i++) {
        a->total[i] += b->total[i];
        a->max[i] = tally_max(a->max[i], b->max[i]);
    }
}

tally_status auc_compute(auc_recorder *r, tally_comm *c, uint64_t samples,
                         bool is_private, double *auc)
{
    const uint64_t own[2] = {r->of_class[0].count, r->of_class[1].count};
    class_counts counts = {
        {own[0], own[1]},
        {own[0], own[1]}
    };
    const uint64_t *total = counts.total, *max = counts.max;
    uint64_t twice = 0;

    *auc = (double)NAN;
    TALLY_TRY(tally_merge_record(c, &counts, sizeof counts, merge_counts));
    if (!total[0] || !total[1] || total[0] + total[1] != samples) return TALLY_OK;
    const bool rare = total[1] <= total[0];

    for (size_t i = 0; is_private && i < 2; i++)
        round_margins(&r->of_class[i]);
    TALLY_TRY(
        count_pairs(c, &r->of_class[rare], max[rare], &r->of_class[!rare], &twice));
    TALLY_TRY(tally_all_reduce_once(c, &twice, 1, TALLY_INT64, TALLY_ADD));
    const double share = (double)twice / (2 * (double)total[0] * (double)total[1]);

    *auc = rare ? share : 1 - share;
    return TALLY_OK;
}

void auc_close(auc_recorder *r)
{
    free(r->of_class[0].at);
    free(r->of_class[1].at);
}
