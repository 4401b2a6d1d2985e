/* replication.c — whether each host does all of an optimizer's work itself, or receives most.
 *
 *     replicate if    seconds of the other hosts' items < seconds to send the results
 *
 * The ranks of a host have disjoint lists of items, and each has the list of its peers.
 *
 * The first steps are trials, which time the items.  The choice must not change a bit, so the
 * ranks need the same kernels, and the same results in each trial. */

#include "train/common/learner/replication.h"

#include "comm/tags.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/reproducible.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

enum { TRIALS = 3 };

typedef enum item_set { OWN, OTHERS } item_set;

typedef struct sample {
    double seconds; /* of all items that the rank has computed */
    uint64_t hash;
    uint64_t list; /* identifies the items */
} sample;

typedef struct timings {
    double sum, max;
    uint64_t differences; /* between ranks with the same items */
} timings;

static uint64_t hash_kernels(void)
{
    char libraries[160];

    if (tally_is_reproducible()) return 0;
    tally_gemm_describe(libraries, sizeof libraries);
    return XXH3_64bits_withSeed(libraries, strlen(libraries),
                                tally_gemm_thread_count() << 8 |
                                    (size_t)tally_isa_used());
}

static uint64_t hash_results(const work_items *items)
{
    const work_distribution *d = items->distribution;
    uint64_t hash = 0;

    for (size_t i = 0; i < d->count; i++)
        hash = XXH3_64bits_withSeed(items->v + d->spans[i].first,
                                    d->spans[i].count * sizeof *items->v, hash);
    return hash;
}

static tally_status compute(const work_items *items, int rank, item_set set)
{
    const work_distribution *d = items->distribution;

    for (size_t i = 0; i < d->count; i++)
        if ((d->owners[i] == rank) == (set == OWN))
            TALLY_TRY(items->work(items->of, d->indices[i]));
    return TALLY_OK;
}

static timings summarize(const sample *all, int count)
{
    timings t = {0};

    for (int k = 0; k < count; k++) {
        int first = 0;

        while (all[first].list != all[k].list)
            first++;
        t.sum += all[k].seconds;
        t.max = fmax(t.max, all[k].seconds);
        t.differences += all[k].hash != all[first].hash;
    }
    return t;
}

/* *t <- of all ranks.  Any difference between them ends replication for good. */
static tally_status compute_and_compare(work_replication *r, tally_comm *c,
                                        const work_items *items, item_set set,
                                        timings *t)
{
    const work_distribution *d = items->distribution;
    const double start = tally_now(c);

    TALLY_TRY(compute(items, c->rank, set));
    r->seconds[set] = fmin(r->seconds[set], tally_now(c) - start);
    const sample mine = {r->seconds[OWN] + (set == OTHERS ? r->seconds[OTHERS] : 0),
                         set == OWN ? hash_kernels() : hash_results(items),
                         d->count ? d->spans[0].first : UINT64_MAX};

    TALLY_TRY(tally_fold_start(&r->samples, &mine));
    TALLY_TRY(tally_fold_wait(&r->samples));
    if (c->rank == 0) *t = summarize((const void *)r->samples.records, c->size);
    TALLY_TRY(comm_broadcast(c, 0, t, sizeof *t));
    if (t->differences) r->is_allowed = false;
    return TALLY_OK;
}

/* The owners' times tell whether it is worth trying; a slow host shows only in the attempt. */
static tally_status run_trial(work_replication *r, tally_comm *c,
                              const work_items *items)
{
    const double transfer = items->distribution->seconds;
    timings own = {0}, all = {0};

    if (r->trials++ == 0) {
        r->seconds[OWN] = r->seconds[OTHERS] = (double)INFINITY;
        TALLY_TRY(tally_fold_open(&r->samples, c, REPLICATION_NUMBER, sizeof(sample),
                                  NULL, NULL));
    }
    r->is_on = false;
    TALLY_TRY(compute_and_compare(r, c, items, OWN, &own));
    if (!r->is_allowed || own.sum * c->nodes / c->size - own.max >= transfer)
        return TALLY_OK;
    TALLY_TRY(compute_and_compare(r, c, items, OTHERS, &all));
    r->is_on = r->is_allowed && all.max - own.max < transfer;
    return TALLY_OK;
}

tally_status work_replication_compute(work_replication *r, tally_comm *c,
                                      const work_items *items)
{
    if (r->is_allowed && r->trials < TRIALS && c->nodes > 1)
        return run_trial(r, c, items);
    TALLY_TRY(compute(items, c->rank, OWN));
    return r->is_on ? compute(items, c->rank, OTHERS) : TALLY_OK;
}

void work_replication_close(work_replication *r)
{
    if (r->trials) tally_fold_close(&r->samples);
}
