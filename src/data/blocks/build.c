/* build.c — builds a list of units on the threads of a rank. */

#include "base/scalar.h"
#include "base/system/memory.h"
#include "base/system/space.h"
#include "data/blocks/group.h"
#include "data/blocks/internal.h"
#include "data/io/private.h"
#include "data/progress.h"
#include "kernels/machine/team.h"
#include "kernels/machine/topology.h"

#include <stdio.h>

enum { THREAD_MEMORY = 128 << 20, DRY_RUN_BYTES_MAX = 256000000, MB = 1000000 };

typedef struct job {
    tally_block_store *store;
    const size_t *units;
    size_t count;
    atomic_size_t queue;
    tally_progress *listener;
    pthread_mutex_t lock; /* for the rest */
    uint64_t done, total; /* bytes of input */
    size_t failed;
    tally_status status;
    tally_error error;
} job;

/* Another process may have built it by now. */
bool store_is_built(const tally_block_store *s, size_t unit)
{
    unit_state *u = &s->unit[unit];

    if (u->data) return true;
    if (!s->index.on_disk) return false;
    return u->record.n ? tally_cache_has(&s->cache, s->key[unit])
                       : tally_cache_load(&s->cache, s->key[unit], &u->record, NULL);
}

static void report(const job *j)
{
    tally_progress_report((j->done + MB - 1) / MB, (j->total + MB - 1) / MB,
                          "MB are prepared");
}

/* Returns whether to go on. */
static bool finish_unit(job *j, size_t unit, tally_status status)
{
    pthread_mutex_lock(&j->lock);
    if (status && unit < j->failed) {
        j->failed = unit;
        j->status = status;
        tally_error_save(&j->error);
    }
    j->done += j->store->input.units[unit].bytes;
    report(j);
    const bool good = !j->status;
    pthread_mutex_unlock(&j->lock);
    return good;
}

static void work(void *context, size_t part)
{
    job *j = context;
    tally_progress *listener = tally_progress_listen(j->listener);
    const tally_data_group *group = tally_group_set(NULL);
    void *workspace = NULL;

    (void)part;
    for (size_t i, previous = 0; (i = j->queue++) < j->count; previous = j->units[i]) {
        const size_t unit = j->units[i];

        if (unit < previous) store_close_workspace(j->store, &workspace);
        if (!finish_unit(j, unit,
                         store_is_built(j->store, unit)
                             ? TALLY_OK
                             : store_build_unit(j->store, unit, &workspace)))
            break;
    }
    store_close_workspace(j->store, &workspace);
    tally_group_set(group);
    tally_progress_listen(listener);
}

static size_t count_threads(const tally_block_store *s, size_t units)
{
    int place;
    const int ranks = tally_group_host_ranks(&place);
    size_t threads = tally_group_get()->threads;

    if (units < 2) return 1;
    if (!threads) threads = tally_topology_threads(ranks);
    if (s->input.max_threads)
        threads = tally_min(threads, (size_t)s->input.max_threads);
    threads =
        tally_min(threads, 1 + tally_memory_limit() / THREAD_MEMORY / (size_t)ranks);
    return tally_min(tally_min(threads, units), TALLY_TEAM_MOST);
}

/* Costly work fails before it starts. */
static tally_status check_space(const tally_block_store *s, const size_t *units,
                                size_t count)
{
    double missing = 0, all = 1;

    for (size_t i = 0; i < s->input.count; i++)
        all += (double)s->input.units[i].bytes;
    for (size_t i = 0; i < count; i++)
        if (!store_is_built(s, units[i]))
            missing += (double)s->input.units[units[i]].bytes;
    const uint64_t bytes = (uint64_t)(missing / all * (double)s->input.bytes);

    if (!tally_private_is_forbidden())
        return bytes ? tally_cache_reserve(&s->cache, bytes) : TALLY_OK;
    if (bytes <= DRY_RUN_BYTES_MAX) return TALLY_OK;
    return TALLY_FAIL(FILE, "the files of the data set have not been decoded yet");
}

/* A cache that has filled the disk or the quota in vain does not leave it full. */
static void remove_new_files(tally_block_store *s, const size_t *units, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (s->unit[units[i]].is_new) tally_cache_remove(&s->cache, s->key[units[i]]);
        s->unit[units[i]].is_new = false;
    }
}

tally_status store_build_units(tally_block_store *s, const size_t *units, size_t count,
                               size_t *failed)
{
    job j = {.store = s,
             .units = units,
             .count = count,
             .failed = SIZE_MAX,
             .listener = tally_progress_listener(),
             .lock = PTHREAD_MUTEX_INITIALIZER};
    const bool had_failed = s->cache_failed;
    const uint64_t written = s->cache.written;
    const size_t threads = count_threads(s, count);
    char warning[TALLY_SENTENCE_MOST + 64];

    *failed = 0;
    if (s->input.persistent && s->index.on_disk)
        TALLY_TRY(check_space(s, units, count));
    for (size_t i = 0; i < count; i++)
        j.total += s->input.units[units[i]].bytes;
    report(&j);
    if (threads > 1)
        tally_team_share(threads, work, &j);
    else
        work(&j, 0);
    if (j.status) {
        *failed = j.failed;
        tally_error_restore(&j.error);
        if (tally_space_is_lacking(j.status)) remove_new_files(s, units, count);
        return j.status;
    }
    if (s->cache_failed && !had_failed) remove_new_files(s, units, count);
    if (s->cache_failed && !had_failed && !s->input.only_summaries) {
        snprintf(warning, sizeof warning, "the data stays in memory: %s",
                 s->cache_error.sentence);
        tally_progress_warn(warning);
        return store_build_units(s, units, count, failed); /* the removed ones */
    }
    return s->cache.written == written || s->cache_failed
               ? TALLY_OK
               : tally_cache_reserve(&s->cache, 0);
}
