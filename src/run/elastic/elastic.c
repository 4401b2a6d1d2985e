/* elastic.c — a rank's part in a run under `tally launch --elastic`.
 *
 * Each checkpoint gives the interval until the next (Daly, A Higher Order Estimate of the
 * Optimum Checkpoint Interval for Restart Dumps, 2006):
 *
 *     interval = sqrt(2 C M) - C    C: seconds that the checkpoint and its copies took
 *                                   M: (seconds so far + 60) / (failures so far + 1)
 *
 * A launch begins with the interval of the previous one.  If that made no checkpoint, it saves
 * after its first step, so that frequent failures cannot prevent progress.
 *
 * One checkpoint more than --keep stays until the copies of the newest have been made. */

#include "run/elastic/elastic.h"

#include "base/status.h"
#include "comm/measurement.h"
#include "comm/recovery/snapshots.h"
#include "comm/usage.h"
#include "run/config/config.h"
#include "run/elastic/restore.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static const double prior_seconds = 60;

/* ---- before the run is opened ---- */

static tally_status fail_incomplete(const elastic_run *e)
{
    supervision_report(&e->supervisor, "incomplete", 0);
    tally_status status = TALLY_FAIL(FILE,
                                     "%s has had a checkpoint of step %" PRIu64
                                     ", but these hosts do not hold all parts of one",
                                     e->disks.path, e->supervisor.saved);

    return tally_error_adopt(status, tally_error_sentence());
}

static tally_status restore(elastic_run *e, tally_run *run, const tally_config *o,
                            const tally_folder *folder)
{
    bool found;

    TALLY_TRY(disks_open(&e->disks, folder));
    if (e->disks.keepers) e->disks.keepers->limit = o->timeout;
    TALLY_TRY(restore_disks(&e->disks, false, o->keep, &found));
    if (found && !run->resume) run->resume = o->out;
    if (found || tally_snapshots_restarted(e->disks.comm)) return TALLY_OK;
    if (e->supervisor.saved) return fail_incomplete(e);
    return restore_empty(&e->disks, run->resume != NULL);
}

tally_status elastic_restore(elastic_run *e, tally_run *run, const tally_config *o,
                             tally_comm *c)
{
    tally_folder *folder;

    e->supervisor = supervision_find();
    if (!e->supervisor.launch) return TALLY_OK;
    c->limit = o->timeout;
    TALLY_TRY(tally_network_confirm(c, &e->supervisor.previous.link));
    TALLY_TRY(tally_folder_take(&folder, c, o->out));
    tally_status status = restore(e, run, o, folder);

    tally_folder_close(folder);
    return status;
}

/* ---- during training ---- */

static tally_status set_option(tally_run *run, const char *name, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, value);
    return tally_config_record(run, name, text);
}

/* OUT/best is one of the checkpoints that are validated. */
static uint64_t checkpoint_after(const tally_run *run, uint64_t interval)
{
    const uint64_t next = run->step + (interval ? interval : 1);
    const uint64_t epoch_end =
        (run->step / run->steps_per_epoch + 1) * run->steps_per_epoch;

    return run->sampler.validate_count && epoch_end < next ? epoch_end : next;
}

static void report_estimates(const elastic_run *e, const tally_run *run,
                             uint64_t interval)
{
    const tally_network net = tally_network_of(run->comm);
    launch_estimates estimates = {interval};

    if (net.known && net.nodes > net.sites)
        estimates.link = net.link[TALLY_BETWEEN_NODES];
    supervision_report_estimates(&e->supervisor, estimates);
}

/* saved_at: when the checkpoint was complete on this disk, but had no copy yet. */
static uint64_t interval_steps(const elastic_run *e, const tally_run *run,
                               double saved_at)
{
    const double now = tally_now(run->comm), saving = run->folder->save_seconds;
    const double cost = saving + now - saved_at;
    const double step_seconds =
        (saved_at - saving - e->last_time) / (double)(run->step - e->last_step);
    const double between_failures =
        ((double)e->supervisor.seconds + now - e->first_time + prior_seconds) /
        ((double)e->supervisor.failures + 1);
    const double seconds = sqrt(2 * cost * between_failures) - cost;

    /* From C = M / 2 on, Daly's first-order formula no longer holds. */
    return (uint64_t)fmax(
        1, round((2 * cost < between_failures ? seconds : between_failures) /
                 fmax(step_seconds, 1e-9)));
}

/* The first multiple of a later step is that step itself. */
static tally_status schedule_checkpoint(const elastic_run *e, tally_run *run,
                                        uint64_t interval)
{
    if (!e->adapts) return TALLY_OK;
    return set_option(run, "checkpoint_every", checkpoint_after(run, interval));
}

static tally_status after_checkpoint(elastic_run *e, tally_run *run)
{
    const double saved_at = tally_now(run->comm);
    uint64_t interval = 0;

    TALLY_TRY(copies_make(&e->copies, run->step, run->best_step));
    if (run->crew->rank == 0) {
        interval = interval_steps(e, run, saved_at);
        report_estimates(e, run, interval);
    }
    TALLY_TRY(tally_all_reduce(run->crew, &interval, 1, TALLY_INT64, TALLY_LARGEST));
    if (e->disks.keepers && tally_folder_check_lock(run->folder) == TALLY_OK)
        tally_checkpoint_prune(e->disks.path, run->step, e->keep);
    if (run->crew->rank == 0 && !copies_in_background(&e->copies))
        supervision_report(&e->supervisor, "saved", run->step);
    e->last_step = run->step;
    e->last_time = tally_now(run->comm);
    return schedule_checkpoint(e, run, interval);
}

static tally_status after_step(void *context, const step_event *event)
{
    elastic_run *e = context;
    tally_run *run = event->run;

    if (run->folder->saved > e->last_step) {
        const comm_purpose before = comm_usage_switch(run->comm, COMM_CHECKPOINTS);
        const tally_status status = after_checkpoint(e, run);

        comm_usage_switch(run->comm, before);
        TALLY_TRY(status);
    }
    if (run->comm->rank == 0 && supervision_poll(&e->supervisor)) run->enough = true;
    return TALLY_OK;
}

static tally_status between_gradients(tally_run *run)
{
    elastic_run *e = run->held;
    uint64_t step;

    TALLY_TRY(copies_poll(&e->copies, &step));
    if (step) supervision_report(&e->supervisor, "saved", step);
    return TALLY_OK;
}

/* Workers that compress send their error feedback to the server ahead of a checkpoint, so its
 * step must be known from the start. */
static bool can_adapt(const tally_run *run)
{
    return !tally_trainer_has(run->trainer, TALLY_LOSES_RANKS) ||
           tally_config_is_default("codec", run->options->codec);
}

tally_status elastic_begin(elastic_run *e, tally_run *run)
{
    if (!e->supervisor.launch) return TALLY_OK;
    e->keep = run->options->keep;
    e->checkpoint_every = run->options->checkpoint_every;
    e->adapts = !e->checkpoint_every && can_adapt(run);
    e->last_step = run->step;
    e->first_time = e->last_time = tally_now(run->comm);
    e->hook = (step_hook){after_step, e};
    run_hooks_add(run, &e->hook);
    if (!run->crew) {
        run->held = e;
        run->breathe = between_gradients;
    }
    TALLY_TRY(copies_open(&e->copies, &e->disks, run->holders, e->keep));
    e->copies.best_step = run->best_step;
    TALLY_TRY(set_option(run, "keep", e->keep + 1));
    TALLY_TRY(schedule_checkpoint(e, run, e->supervisor.previous.interval));
    if (run->comm->rank != 0) return TALLY_OK;
    report_estimates(e, run, 0);
    supervision_report(&e->supervisor, "training", run->step);
    return TALLY_OK;
}

/* ---- afterwards ---- */

tally_status elastic_end(elastic_run *e, tally_run *run, tally_status trained)
{
    if (!e->supervisor.launch || (trained && trained != TALLY_STOPPED)) return trained;

    struct {
        tally_status status;
        supervision_request request;
    } first = {trained, supervision_poll(&e->supervisor)};

    tally_error stop;
    bool found;

    tally_error_save(&stop);
    TALLY_TRY(set_option(run, "keep", e->keep));
    TALLY_TRY(set_option(run, "checkpoint_every", e->checkpoint_every));
    TALLY_TRY(copies_finish(&e->copies));
    TALLY_TRY(tally_broadcast(run->comm, 0, &first, sizeof first));
    e->restarts = first.status && (first.request == SUPERVISION_RESTART ||
                                   first.request == SUPERVISION_SHRINK);
    /* If all hosts stay, the next launch makes the copies. */
    if (!first.status || first.request != SUPERVISION_RESTART)
        TALLY_TRY(restore_disks(&e->disks, true, e->keep, &found));
    if (!first.status) return TALLY_OK;
    return tally_error_adopt(TALLY_STOPPED, stop.sentence);
}

void elastic_report(tally_status status)
{
    const supervision supervisor = supervision_find();

    if (status && status != TALLY_ABORTED)
        supervision_report(&supervisor, "failed", (uint64_t)status);
}

void elastic_close(elastic_run *e)
{
    copies_close(&e->copies);
    disks_close(&e->disks);
}
