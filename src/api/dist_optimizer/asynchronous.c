/* asynchronous.c — drives the parameter server, with a server and a worker on each rank.
 *
 *     step     push; wait until the consistency model lets this worker pull
 *     finish   push zeros, so that no staleness bound holds up the others, until all ranks
 *              have arrived; then stop the run as a signal would
 *
 * Each worker's own schedule counts.  With plain SGD it pushes lr g, and the servers have a
 * learning rate of 1.  With another optimizer it pushes g and lr (server_program).
 *
 * The worker yields where it needs a gradient.  Meanwhile its server is a task of the
 * program's communicator: the progress thread advances it while the program computes, and
 * so does any collective in which the program waits. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "base/declaration.h"
#include "base/option.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "comm/progress.h"
#include "run/accounting.h"
#include "train/nap.h"
#include "train/server/store/service.h"

#include <string.h>

/* Between the pushes of a finished rank, if others may wait for them and if not. */
static const double idle_seconds = 2e-3, long_idle_seconds = 1;

/* ---- serving while the program has the turn ---- */

typedef struct serving {
    tally_task task;
    tally_request none; /* a task that spins names its peer here */
    tally_dist_optimizer *o;
    tally_status status;
    tally_error error;
} serving;

/* A listener that is told of an empty span polls the server. */
static tally_status serve_once(const tally_dist_optimizer *o)
{
    const tally_span nothing = {o->objective.layout.length, 0};

    TALLY_TRY(o->listener.ready(o->listener.context, nothing));
    return tally_store_tick(o->run.held, true);
}

/* A failure belongs to the next step, and not to whoever advances the task. */
static tally_status advance(tally_task *task)
{
    serving *s = (serving *)task;

    s->status = serve_once(s->o);
    if (s->status) tally_error_save(&s->error);
    task->done = s->status != TALLY_OK;
    return TALLY_OK;
}

static tally_status yield_and_serve(tally_dist_optimizer *o)
{
    serving s = {.none = {.peer = TALLY_ANY}, .o = o};

    s.task = (tally_task){.comm = o->comm,
                          .advance = advance,
                          .requests = &s.none,
                          .request_count = 1,
                          .spins = true};
    tally_status status = tally_task_start(&s.task);
    if (!status) status = coroutine_yield(&o->trainer);
    tally_task_drop(&s.task);
    TALLY_TRY(status);
    if (s.status) tally_error_restore(&s.error);
    return s.status;
}

/* ---- the trainer's side ---- */

/* The program's weights serve as the workspace, since the device has a copy of them. */
static tally_status take_gpu_gradient(tally_dist_optimizer *o, double factor)
{
    dist_gpu *gpu = &o->gpu;
    const tally_span all = {0, o->objective.layout.length};

    TALLY_TRY(o->g
                  ? device_add(gpu->device, all, NULL, (tally_real)factor, o->g, gpu->w)
                  : device_clear(gpu->device, gpu->w, dist_vector_bytes(o)));
    return device_worker_take(&gpu->worker, gpu->w);
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener listener, tally_score *score)
{
    tally_dist_optimizer *o = f->inner;

    o->pulled = w;
    o->listener = listener;
    TALLY_TRY(yield_and_serve(o));
    const double factor = o->servers_optimize ? s.weight : s.weight * o->lr;

    if (o->gpu.w) TALLY_TRY(take_gpu_gradient(o, factor));
    if (o->servers_optimize) o->program.rate = o->lr_factor * o->lr;
    return dist_copy_gradient(o, factor, o->gpu.w ? NULL : g, listener,
                              o->g || !o->servers_optimize ? score : &(tally_score){0});
}

static tally_status after_step(tally_run *run, const tally_score *score, double rate,
                               bool stop)
{
    tally_dist_optimizer *o = run->objective->inner;

    (void)score, (void)rate;
    if (!o->finishing) TALLY_TRY(dist_log_step(run));
    if (!stop) return TALLY_OK;
    TALLY_TRY(run->snapshot(run)); /* gives every rank the state of all slices */
    for (int r = 0; o->servers_optimize && r < o->comm->size; r++)
        ((tally_real *)o->updates.at[0])[r] =
            (tally_real)tally_store_optimizer_steps(run->held);
    return TALLY_FAIL(STOPPED, "the parameter server was stopped");
}

/* ---- the program's side ---- */

static bool is_zero(const tally_rule *rule, const char *option)
{
    char text[TALLY_OPTION_TEXT_MOST];

    tally_options_get(&rule->ops->about, rule->options, option, text);
    return strcmp(text, "0") == 0;
}

static tally_status check_options(const tally_dist_optimizer *o)
{
    const tally_run *run = &o->run;
    const tally_consistency_ops *consistency = tally_consistency_of(run);

    if (consistency->local || consistency->trainer ||
        (consistency->open &&
         !tally_provides(&consistency->about, NULL, "predicted_weights")))
        return TALLY_FAIL(UNSUPPORTED,
                          "consistency %s is not available to a program with its own "
                          "loop: use lookahead, ssp, async or bsp",
                          run->consistency->name);
    if (run->workers != run->comm->size || run->holders != run->comm->size)
        return TALLY_FAIL(OPTION,
                          "every rank of a program with its own loop is a "
                          "worker and a server: use trainer server:servers=all");
    if (run->prox.ops)
        return TALLY_FAIL(
            OPTION,
            "the parameter server of a program with its own loop does not know the learning rate that prox needs");
    if (o->servers_optimize && consistency->need)
        return TALLY_FAIL(
            OPTION,
            "a synchronous parameter server of a program with its own loop applies "
            "plain sgd, not %s: set optimizer to sgd, or use strategy allreduce",
            run->rule.ops->about.name);
    if (!o->servers_optimize &&
        !(is_zero(&run->rule, "l2") && is_zero(&run->rule, "decay")))
        return TALLY_FAIL(
            OPTION,
            "the parameter server of a program with its own loop applies sgd without "
            "weight decay: add that to the gradient, or use optimizer adamw");
    return TALLY_OK;
}

/* A rank that waits for one server would not serve the other. */
static tally_status check_only_server(const tally_comm *c)
{
    bool found = false;

    tally_progress_enter(c);
    for (const tally_task *task = c->tasks; task; task = task->next)
        found |= task->advance == advance;
    tally_progress_leave(c);
    if (!found) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "a parameter server is already running on these ranks: "
                      "close it first, or give it all parameters");
}

static tally_status open_server_optimizer(tally_dist_optimizer *o)
{
    static const tally_slot slots[] = {
        {"updates", TALLY_PRIVATE, TALLY_OWN_LENGTH},
        TALLY_END
    };

    ((tally_server *)o->run.trainer_options)->program = &o->program;
    TALLY_TRY(tally_state_open(&o->updates, slots, &o->objective.layout));
    return tally_state_resize(&o->updates, 0, (size_t)o->comm->size);
}

static tally_status open(tally_dist_optimizer *o)
{
    TALLY_TRY(check_options(o));
    TALLY_TRY(check_only_server(o->comm));
    if (o->servers_optimize) TALLY_TRY(tally_agree(o->comm, open_server_optimizer(o)));
    ((tally_server *)o->run.trainer_options)->has_program_loops = true;
    ((tally_server *)o->run.trainer_options)->on_device = &o->gpu.worker;
    o->run.schedule.rate = 1; /* each push has its own */
    o->ops.gradient = gradient;
    o->run.after_step = after_step;
    return coroutine_resume(&o->trainer);
}

static tally_status refuse_changed_weights(void)
{
    return TALLY_FAIL(MISMATCH, "the weights were changed between two steps, but the "
                                "parameter server accepts only updates");
}

static tally_status push_and_pull(tally_dist_optimizer *o)
{
    TALLY_TRY(coroutine_resume(&o->trainer));
    if (o->trainer.ended)
        return TALLY_FAIL(UNSUPPORTED, "the parameter server has reached its limit of "
                                       "updates: finish, and open another optimizer");
    o->pushes++;
    return TALLY_OK;
}

static tally_status step(tally_dist_optimizer *o, tally_real *w)
{
    if (memcmp(w, o->pulled, dist_vector_bytes(o)) != 0)
        return refuse_changed_weights();
    TALLY_TRY(push_and_pull(o));
    memcpy(w, o->pulled, dist_vector_bytes(o));
    return TALLY_OK;
}

static bool suits_gpu(const tally_dist_optimizer *)
{
    return true;
}

static tally_status open_on_gpu(tally_dist_optimizer *o)
{
    return device_worker_open(&o->gpu.worker, o->gpu.device);
}

static tally_status place_on_gpu(tally_dist_optimizer *o)
{
    return device_worker_place(&o->gpu.worker);
}

/* Also after a failure, w has weights again. */
static tally_status step_on_gpu(tally_dist_optimizer *o, tally_real *w)
{
    dist_gpu *gpu = &o->gpu;
    bool has_changed;

    TALLY_TRY(gpu->failure = dist_gpu_inspect(o, w, gpu->worker.known, &has_changed));
    if (has_changed) return refuse_changed_weights();
    tally_status status = push_and_pull(o);

    if (!status) status = gpu->failure = device_worker_update(&gpu->worker);
    const tally_status copied = device_copy(gpu->device, DEVICE_WITHIN, w,
                                            gpu->worker.known, dist_vector_bytes(o));

    return status ? status : (gpu->failure = copied);
}

static tally_status stop_if_all_arrived(tally_dist_optimizer *o)
{
    tally_progress_enter(o->comm);
    tally_status status = tally_poll(o->comm);
    o->run.enough = o->arrivals.task.done;
    tally_progress_leave(o->comm);
    return status;
}

/* A simulated rank does not serve while it naps. */
static tally_status wait_for_next_push(tally_dist_optimizer *o)
{
    const tally_consistency_ops *c = tally_consistency_of(&o->run);
    const bool is_awaited = c->may_start || c->need || o->comm->ops->spend;
    const int naps = is_awaited ? 1 : (int)(long_idle_seconds / idle_seconds);

    for (int k = 0; k < naps; k++) {
        TALLY_TRY(stop_if_all_arrived(o));
        if (o->run.enough) break;
        trainer_nap(o->comm, idle_seconds);
    }
    return TALLY_OK;
}

static tally_status finish(tally_dist_optimizer *o, tally_real *w)
{
    while (!o->trainer.ended) {
        TALLY_TRY(wait_for_next_push(o));
        tally_status status = coroutine_resume(&o->trainer);
        if (status != TALLY_STOPPED) TALLY_TRY(status);
    }
    tally_error_clear();
    memcpy(w, o->run.w, dist_vector_bytes(o));
    TALLY_TRY(tally_gather_wait(&o->arrivals));
    if (!o->run.options->out) return TALLY_OK;
    job_counters counters = job_counters_of(&o->run);

    counters.step =
        o->pushes; /* the run's step also counts the pushes of finished ranks */
    TALLY_TRY(tally_merge_max(o->comm, &counters.step));
    TALLY_TRY(job_counters_log(&counters));
    return job_counters_log_ranks(&counters, counters.step, &o->run.result);
}

const dist_driver dist_asynchronous = {open,        step,         finish,     suits_gpu,
                                       open_on_gpu, place_on_gpu, step_on_gpu};
