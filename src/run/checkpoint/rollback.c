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

#include "base/allocation.h"
#include "base/status.h"
#include "base/system/directory.h"
#include "base/system/rank_report.h"
#include "comm/recovery/snapshots.h"
#include "parallel/plugin/state.h"
#include "run/checkpoint/arrays.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/policy.h"
#include "run/config/config.h"
#include "run/data/files.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/usage.h"
#include "train/local/mix.h"
#include "train/observer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ATTEMPTS_PER_SECOND = 10 }; /* to lock the run folder after a loss */

enum { OF_PROCESS = TALLY_ARRAYS_WEIGHTS | TALLY_ARRAYS_SHARED };

typedef struct header { /* the fields of a run that no state array holds */
    uint64_t step, steps, best_step;
    double best_loss;
    auto_choice choice;
    size_t description_bytes; /* they follow the header if the run has no folder */
} header;

static const tally_snapshot *find_shared(const tally_run *run, header *h)
{
    const tally_snapshot *common =
        tally_snapshots_restarted(run->comm) ? tally_snapshots_shared(run->comm) : NULL;

    if (common) memcpy(h, common->bytes, sizeof *h);
    return common;
}

/* The loss may have preceded the creation of the folder.  Resuming reports an I/O error. */
bool tally_rollback_has_folder(const tally_run *run)
{
    const char *out = run->options->out;
    bool exists;

    return tally_snapshots_restarted(run->comm) && out &&
           (tally_directory_has(out, "manifest.json", &exists) || exists);
}

tally_status tally_rollback_recall_description(const tally_run *run)
{
    char **text = &run_internals_of(run)->snapshot_description;
    header h;
    const tally_snapshot *common = find_shared(run, &h);

    if (!common || !h.description_bytes) return TALLY_OK;
    *text = strndup((const char *)common->bytes + sizeof h, h.description_bytes);
    return *text ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a snapshot");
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
        if (attempt == ATTEMPTS_PER_SECOND) run_alarm(run, "%s: waiting", message);
        nanosleep(&pause, NULL);
    }
    return tally_agree(run->crew,
                       TALLY_FAIL(BUSY,
                                  "%s after %g s (--timeout): end that process, then "
                                  "continue with --resume",
                                  message, timeout));
}

tally_status tally_rollback_open_folder(tally_run *run, const char *path)
{
    if (!run->resume || !tally_snapshots_restarted(run->comm))
        return tally_folder_open(&run->folder, run->crew, path, run->resume != NULL);
    return await_folder(run, path);
}

static size_t size_of(const tally_arrays *a)
{
    size_t size = 0;

    for (size_t i = 0; i < a->count; i++)
        size += a->at[i].bytes;
    return size;
}

static void read_arrays(const tally_arrays *a, const unsigned char *from)
{
    for (size_t i = 0; i < a->count; from += a->at[i++].bytes)
        if (a->at[i].bytes && a->to[i]) memcpy(a->to[i], from, a->at[i].bytes);
}

/* With local steps, the weights are part of each rank's private state. */
static tally_status open_shared(tally_arrays *a, const tally_run *run,
                                const tally_checkpoint *checkpoint)
{
    TALLY_TRY(tally_arrays_open(a, checkpoint, OF_PROCESS));
    for (size_t i = 0; tally_mix_apart(&run->mix) && i < checkpoint->layout->count; i++)
        a->at[i].bytes = 0;
    return TALLY_OK;
}

static tally_status describe_options(const tally_run *run)
{
    char **text = &run_internals_of(run)->snapshot_description;

    if (*text || run->folder) return TALLY_OK;
    json_auto_t *description = json_pack("{s:i, s:o}", "ranks", run->comm->size,
                                         "options", tally_config_json(run->options));

    if (run_files_describe(run_internals_of(run)->files, description))
        *text = json_dumps(description, JSON_COMPACT);
    return *text ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a snapshot");
}

static tally_status save(const tally_run *run, const tally_checkpoint *checkpoint)
{
    enum { FIRST_SHARED = 2 };

    TALLY_TRY(describe_options(run));
    const char *description = run_internals_of(run)->snapshot_description;
    const header h = {run->step,
                      run->steps,
                      run->best_step,
                      run->best_loss,
                      run_internals_of(run)->choice,
                      description ? strlen(description) : 0};
    TALLY_SCOPED_ARRAYS shared = {0};
    TALLY_SCOPED_ARRAYS own = {0};

    TALLY_TRY(open_shared(&shared, run, checkpoint));
    TALLY_TRY(tally_arrays_open(&own, checkpoint, TALLY_ARRAYS_OWN));
    const size_t first_own = FIRST_SHARED + shared.count;
    TALLY_SCOPED snapshot_array *all = calloc(first_own + own.count, sizeof *all);

    if (!all) return TALLY_FAIL(MEMORY, "no memory for a snapshot");
    all[0] = (snapshot_array){&h, sizeof h};
    all[1] = (snapshot_array){description ? description : "", h.description_bytes};
    for (size_t i = 0; i < shared.count; i++)
        all[FIRST_SHARED + i] = (snapshot_array){shared.at[i].data, shared.at[i].bytes};
    for (size_t i = 0; i < own.count; i++)
        all[first_own + i] = (snapshot_array){own.at[i].data, own.at[i].bytes};
    return tally_snapshots_save(run->comm, run->step + 1,
                                (snapshot_source){all, first_own},
                                (snapshot_source){all + first_own, own.count});
}

/* Reports the cost of a loss after the first step that follows it. */
static void report_recovery(const tally_run *run)
{
    unsigned long long step = run->step;
    tally_recovery_stats stats;

    if (!tally_snapshots_is_leader(run->comm) ||
        !tally_snapshots_record_step(run->comm, run->step, &stats))
        return;
    tally_rank_report(RANK_RECOVERED, 0);
    run_say(run,
            "%d of %d processes are left and have taken over all ranks: "
            "continuing from step %llu after reaching %llu, %.2f s after "
            "the loss",
            stats.alive, stats.total, step - 1, (unsigned long long)stats.last_step,
            stats.seconds);
}

static tally_status collect_and_save(tally_run *run)
{
    tally_part parts[TALLY_POLICY_PARTS];
    tally_checkpoint checkpoint;

    TALLY_TRY(tally_policy_collect(run, parts, &checkpoint));
    return save(run, &checkpoint);
}

tally_status tally_rollback_save(tally_run *run, bool first)
{
    uint64_t every = run->options->guard;

    if (!every || !tally_snapshots_enabled(run->comm)) return TALLY_OK;
    if (!first) report_recovery(run);
    bool due = first || run->step % every < (run->joined ? run->joined : 1);
    if (!due || run->step == run->steps || tally_snapshots_single_process(run->comm))
        return TALLY_OK;
    /* Steps up to a snapshot are not repeated, so their metrics must outlive this process. */
    tally_metrics_flush(run->metrics);
    return run_usage_interrupt(run, COMM_CHECKPOINTS, collect_and_save);
}

/* The plug-ins' state has the bytes of a private snapshot that the other arrays leave. */
static tally_status size_plugin_state(tally_state *state,
                                      const tally_checkpoint *checkpoint, size_t bytes)
{
    TALLY_SCOPED_ARRAYS others = {0};

    TALLY_TRY(plugin_state_resize(state, 0));
    TALLY_TRY(tally_arrays_open(&others, checkpoint, TALLY_ARRAYS_OWN));
    return plugin_state_resize(state,
                               bytes > size_of(&others) ? bytes - size_of(&others) : 0);
}

static tally_status restore(tally_run *run, const tally_snapshot *common,
                            const tally_snapshot *own, const header *h)
{
    tally_part parts[TALLY_POLICY_PARTS];
    tally_checkpoint checkpoint = tally_policy_describe(run, parts);
    TALLY_SCOPED_ARRAYS shared = {0};
    TALLY_SCOPED_ARRAYS mine = {0};
    const size_t start = sizeof *h + h->description_bytes;
    tally_state *plugins = plugin_state_of(&run->exchange);

    TALLY_TRY(size_plugin_state(plugins, &checkpoint, own->size));
    TALLY_TRY(open_shared(&shared, run, &checkpoint));
    TALLY_TRY(tally_arrays_open(&mine, &checkpoint, TALLY_ARRAYS_OWN));
    if (own->size != size_of(&mine) || common->size != start + size_of(&shared))
        return TALLY_FAIL(MISMATCH, "the snapshot of step %llu does not match this run",
                          (unsigned long long)h->step);
    read_arrays(&shared, (const unsigned char *)common->bytes + start);
    read_arrays(&mine, own->bytes);
    run->step = h->step;
    run->steps = h->steps;
    run->best_step = h->best_step;
    run->best_loss = h->best_loss;
    return plugin_state_restore(plugins);
}

bool tally_rollback_recall_choice(const tally_run *run, auto_choice *choice)
{
    header h;

    if (!find_shared(run, &h)) return false;
    *choice = h.choice;
    return true;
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
