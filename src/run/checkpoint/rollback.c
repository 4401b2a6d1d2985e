/* rollback.c — takes in-memory snapshots of a run, and restores one after a lost
 * process.
 *
 *     every --snapshot-every steps    copy what a checkpoint would hold: weights and
 *                                     shared state per process, private state per rank
 *     after a loss                    every rank reopens the run and copies them back
 *
 * A snapshot is read only by the same program with the same options, so it is the
 * arrays back to back, without names.  comm/recovery/snapshots.h stores and replicates
 * it. */

#include "run/checkpoint/rollback.h"

#include "base/file.h"
#include "base/status.h"
#include "comm/recovery/snapshots.h"
#include "run/checkpoint/arrays.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/policy.h"
#include "run/metrics/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ATTEMPTS_PER_SECOND = 10 }; /* to lock the run folder after a loss */

typedef struct header { /* the fields of a run that no state array holds */
    uint64_t step, steps, best_step;
    double best_loss;
} header;

void tally_rollback_prepare(tally_run *run)
{
    char path[TALLY_PATH_MOST];
    const char *out = run->options->out;

    if (!tally_snapshots_restarted(run->comm) || run->resume || !out) return;
    /* The loss may have preceded the creation of the folder. */
    if (tally_path(path, "%s/manifest.json", out) == TALLY_OK &&
        tally_file_exists(path))
        run->resume = out;
}

/* A lost process that is only cut off or stopped may still write while it holds the lock.
 * All ranks count attempts instead of reading clocks, so that they give up together. */
static tally_status await_folder(tally_run *run, const char *path)
{
    static const struct timespec pause = {.tv_nsec = 1000000000 / ATTEMPTS_PER_SECOND};
    double timeout = run->options->timeout;
    char message[TALLY_SENTENCE_MOST];

    snprintf(message, sizeof message, "a lost process still holds the lock of %.800s",
             path);
    for (uint64_t attempt = 0;; attempt++) {
        tally_status status = tally_folder_open(&run->folder, run->crew, path, true);

        if (status != TALLY_BUSY || !tally_error_agreed()) return status;
        if (timeout > 0 && (double)attempt >= timeout * ATTEMPTS_PER_SECOND) break;
        tally_error_clear();
        if (attempt == ATTEMPTS_PER_SECOND) tally_policy_warn(run, message, "waiting");
        nanosleep(&pause, NULL);
    }
    return tally_agree(run->crew,
                       TALLY_FAIL(BUSY,
                                  "%s after %g s (--timeout): end that process, then "
                                  "continue with --resume",
                                  message, timeout));
}

/* Without file locks nothing shows that the lost process has ended.  A copy in the place
 * of the metrics leaves it with a file that is no longer in the folder. */
static tally_status detach_metrics(const char *folder)
{
    char path[TALLY_PATH_MOST], *text;
    size_t bytes;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    if (!tally_file_exists(path)) return TALLY_OK;
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &bytes));
    tally_status status = tally_file_replace(path, text, bytes);
    free(text);
    return status;
}

tally_status tally_rollback_open_folder(tally_run *run, const char *path)
{
    if (!run->resume || !tally_snapshots_restarted(run->comm))
        return tally_folder_open(&run->folder, run->crew, path, run->resume != NULL);
    TALLY_TRY(await_folder(run, path));
    bool unlocked = run->comm->rank == 0 && tally_folder_is_unlocked(run->folder);
    return tally_agree(run->crew, unlocked ? detach_metrics(path) : TALLY_OK);
}

static size_t size_of(const tally_arrays *a)
{
    size_t size = 0;

    for (size_t i = 0; i < a->count; i++)
        size += a->at[i].bytes;
    return size;
}

static unsigned char *write_arrays(const tally_arrays *a, unsigned char *to)
{
    for (size_t i = 0; i < a->count; to += a->at[i++].bytes)
        if (a->at[i].bytes) memcpy(to, a->at[i].data, a->at[i].bytes);
    return to;
}

static const unsigned char *read_arrays(const tally_arrays *a,
                                        const unsigned char *from)
{
    for (size_t i = 0; i < a->count; from += a->at[i++].bytes)
        if (a->at[i].bytes && a->to[i]) memcpy(a->to[i], from, a->at[i].bytes);
    return from;
}

static tally_status save_shared(const tally_run *run,
                                const tally_checkpoint *checkpoint)
{
    header h = {run->step, run->steps, run->best_step, run->best_loss};
    tally_arrays weights = {0}, state = {0};
    tally_status status = tally_arrays_of_weights(&weights, checkpoint);

    if (!status)
        status = tally_arrays_of_state(&state, checkpoint->parts,
                                       checkpoint->part_count, false);
    size_t size = sizeof h + size_of(&weights) + size_of(&state);
    unsigned char *bytes = status ? NULL : malloc(size);
    if (bytes) {
        memcpy(bytes, &h, sizeof h);
        write_arrays(&state, write_arrays(&weights, bytes + sizeof h));
        status = tally_snapshots_save_shared(run->comm, run->step + 1, bytes, size);
    } else if (!status) {
        status = TALLY_FAIL(MEMORY, "no memory for a snapshot of %zu bytes", size);
    }
    tally_arrays_close(&weights);
    tally_arrays_close(&state);
    return status;
}

static tally_status save_private(const tally_run *run,
                                 const tally_checkpoint *checkpoint)
{
    tally_arrays own = {0};
    tally_status status =
        tally_arrays_of_state(&own, checkpoint->parts, checkpoint->part_count, true);
    size_t size = size_of(&own);
    unsigned char *bytes = status ? NULL : malloc(size + 1);

    if (bytes) {
        write_arrays(&own, bytes);
        status = tally_snapshots_save_private(run->comm, run->step + 1, bytes, size);
    }
    tally_arrays_close(&own);
    return status;
}

/* Reports the cost of a loss after the first step that follows it. */
static void report_recovery(const tally_run *run)
{
    unsigned long long step = run->step;
    char message[256];
    tally_recovery_stats stats;

    if (!tally_snapshots_is_leader(run->comm) ||
        !tally_snapshots_record_step(run->comm, run->step, &stats) ||
        run->comm->rank != 0 || !run->observer.said)
        return;
    snprintf(message, sizeof message,
             "%d of %d processes are left and have taken over all ranks: "
             "continuing from step %llu after reaching %llu, %.2f s after "
             "the loss",
             stats.alive, stats.total, step - 1, (unsigned long long)stats.last_step,
             stats.seconds);
    run->observer.said(run->observer.context, message);
}

tally_status tally_rollback_save(tally_run *run, bool first)
{
    tally_part parts[TALLY_POLICY_PARTS];
    uint64_t every = run->options->guard;
    tally_checkpoint checkpoint;

    if (!every || !tally_snapshots_enabled(run->comm)) return TALLY_OK;
    if (!first) report_recovery(run);
    bool due = first || run->step % every < (run->joined ? run->joined : 1);
    if (!due || run->step == run->steps || tally_snapshots_single_process(run->comm))
        return TALLY_OK;
    /* Steps up to a snapshot are not repeated, so their metrics must outlive this process. */
    TALLY_TRY(tally_metrics_flush(run->metrics));
    TALLY_TRY(tally_policy_collect(run, parts, &checkpoint));
    if (tally_snapshots_is_leader(run->comm)) TALLY_TRY(save_shared(run, &checkpoint));
    return save_private(run, &checkpoint);
}

static tally_status restore(tally_run *run, const tally_snapshot *common,
                            const tally_snapshot *own, const header *h)
{
    tally_part parts[TALLY_POLICY_PARTS];
    tally_checkpoint checkpoint = tally_policy_describe(run, parts);
    const unsigned char *bytes = common->bytes;
    tally_arrays weights = {0}, shared = {0}, mine = {0};
    tally_status status = tally_arrays_of_weights(&weights, &checkpoint);

    if (!status)
        status = tally_arrays_of_state(&shared, checkpoint.parts, checkpoint.part_count,
                                       false);
    if (!status)
        status =
            tally_arrays_of_state(&mine, checkpoint.parts, checkpoint.part_count, true);
    if (!status && (own->size != size_of(&mine) ||
                    common->size != sizeof *h + size_of(&weights) + size_of(&shared)))
        status =
            TALLY_FAIL(MISMATCH, "the snapshot of step %llu does not match this run",
                       (unsigned long long)h->step);
    if (!status) {
        read_arrays(&shared, read_arrays(&weights, bytes + sizeof *h));
        read_arrays(&mine, own->bytes);
        run->step = h->step;
        run->steps = h->steps;
        run->best_step = h->best_step;
        run->best_loss = h->best_loss;
    }
    tally_arrays_close(&weights);
    tally_arrays_close(&shared);
    tally_arrays_close(&mine);
    return status;
}

tally_status tally_rollback_restore(tally_run *run)
{
    if (!tally_snapshots_restarted(run->comm)) return TALLY_OK;
    const tally_snapshot *common = tally_snapshots_shared(run->comm),
                         *own = tally_snapshots_private(run->comm);
    header h;

    if (!common || !own) return TALLY_OK; /* no snapshot yet, or both copies lost */
    memcpy(&h, common->bytes, sizeof h);
    return tally_agree(run->comm,
                       h.step < run->step ? TALLY_OK : restore(run, common, own, &h));
}
