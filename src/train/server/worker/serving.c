/* serving.c — what a worker does for others while it computes.
 *
 *     without a server     takes its part of a long evaluation between gradients
 *     with a server        answers pushes between layers, and reports steps between gradients
 *     with the only one    also answers them during a layer, in the progress thread
 *
 * So the others wait neither for a slow rank's gradient nor for the end of its local steps. */

#include "base/declaration.h"
#include "comm/comm.h"
#include "comm/progress.h"
#include "comm/progress_on_demand.h"
#include "comm/transport/sim/sim.h"
#include "model/buffers.h"
#include "train/nap.h"
#include "train/server/worker/worker.h"

#include <math.h>

enum { NAPS = 8 };

static const double serving_interval = 1e-3; /* seconds */

tally_status tally_worker_poll(worker *w)
{
    tally_comm *c = w->job->comm;

    tally_progress_enter(c);
    const tally_status status = w->own ? tally_store_poll(w->own) : tally_poll(c);
    tally_progress_leave(c);
    return status;
}

/* A report may evaluate, which replaces the model's buffers. */
static tally_status report_steps(worker *w)
{
    while (w->own && tally_store_has_report(w->own)) {
        const double begin = tally_now(w->job->comm);

        tally_buffers_save(w->job->f, w->slot->buffers_pushed);
        TALLY_TRY(tally_store_tick(w->own, true));
        tally_buffers_restore(w->job->f, w->slot->buffers_pushed);
        w->reporting += tally_now(w->job->comm) - begin;
        TALLY_TRY(tally_worker_poll(w));
    }
    return TALLY_OK;
}

tally_status tally_worker_between_gradients(worker *w)
{
    TALLY_TRY(tally_worker_poll(w));
    TALLY_TRY(trainer_take_interrupt(&w->job->learner->control.interrupt));
    return report_steps(w);
}

/* ---- the progress thread ---- */

/* Other optimizers may share workspace with the gradient, or not be thread-safe. */
static bool serves_in_background(const worker *w)
{
    const tally_rule_ops *optimizer = w->job->learner->rule->ops;

    return w->own && w->servers == 1 && w->job->workers > 1 && !optimizer->whole &&
           tally_family_has_built_in(&tally_rule_family, optimizer->about.name);
}

tally_status tally_worker_open_serving(worker *w)
{
    tally_comm *c = w->job->comm;

    w->serving.is_enabled = serves_in_background(w);
    if (!w->serving.is_enabled || c->progress) return TALLY_OK;
    w->serving.owns_thread = true;
    return tally_progress_offer(c);
}

void tally_worker_close_serving(worker *w)
{
    if (w->serving.owns_thread) tally_progress_close(w->job->comm);
}

static tally_status advance(tally_task *task)
{
    background_serving *s = (background_serving *)task;

    if (s->status) return TALLY_OK;
    s->status = tally_store_drain(s->store);
    if (s->status) tally_error_save(&s->error);
    return TALLY_OK;
}

tally_status tally_worker_begin_serving(worker *w)
{
    if (!w->serving.is_enabled || !w->job->comm->progress) return TALLY_OK;
    w->serving.store = w->own;
    w->serving.task = (tally_task){.comm = w->job->comm,
                                   .advance = advance,
                                   .requests = &w->none,
                                   .request_count = 1,
                                   .spins = true};
    return tally_task_start(&w->serving.task);
}

tally_status tally_worker_end_serving(worker *w, tally_status status)
{
    tally_task_drop(&w->serving.task);
    if (!w->serving.status) return status;
    tally_error_restore(&w->serving.error);
    return w->serving.status;
}

/* ---- time that stands for computation ---- */

static tally_status serve_in_simulation(worker *w, double seconds, bool reports)
{
    double left = seconds / sim_speed_of(w->job->comm);

    while (left > 0) {
        TALLY_TRY(tally_store_serve_next(w->own, &left));
        if (reports) TALLY_TRY(report_steps(w));
    }
    return TALLY_OK;
}

static tally_status serve_asleep(worker *w, double seconds)
{
    tally_comm *c = w->job->comm;
    const double end = tally_now(c) - w->reporting + seconds;

    while (tally_now(c) - w->reporting < end) {
        trainer_nap(c, fmin(serving_interval, seconds / NAPS));
        TALLY_TRY(tally_worker_between_gradients(w));
    }
    return TALLY_OK;
}

tally_status tally_worker_nap(worker *w, double seconds)
{
    tally_comm *c = w->job->comm;

    if (seconds <= 0) return TALLY_OK;
    if (w->own)
        return c->ops->spend ? serve_in_simulation(w, seconds, true)
                             : serve_asleep(w, seconds);
    trainer_nap(c, seconds);
    return TALLY_OK;
}

tally_status tally_worker_spend(worker *w, double seconds)
{
    if (w->serving.is_enabled) return serve_in_simulation(w, seconds, false);
    tally_spend(w->job->comm, seconds);
    return TALLY_OK;
}
