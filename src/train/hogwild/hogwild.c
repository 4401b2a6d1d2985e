/* hogwild.c — Hogwild!: the ranks of one node update shared weights without a lock.
 *
 *     each rank, until all tickets are taken:
 *         k   <- the next ticket                            one atomic addition
 *         v   <- w, value by value, while others write
 *         g   <- grad f(v; samples of k)
 *         u   <- v after an optimizer step with g           per-rank optimizer state
 *         w_i <- w_i + (u_i - v_i), value by value, while others write
 *         B_i <- B_i + (b_i - B_i) / ranks                  running statistics; b is
 *                                                           the copy after this batch
 *
 * Recht, Re, Wright, Niu, Hogwild!: A Lock-Free Approach to Parallelizing Stochastic
 * Gradient Descent, NIPS 2011, section 3.  Its analysis assumes sparse gradients; dense
 * ones, as here, conflict on every weight.
 *
 * The loads and stores of read_shared, add_step and update_buffers race on purpose.  v
 * may mix weights of different times, and one of two concurrent additions to a weight
 * may be lost.  Each access is a relaxed atomic of one value, so no value is torn and
 * there is no data race in the sense of C11 or ThreadSanitizer.  All other shared state
 * is atomic, or is written by one rank and read after a message from it.
 *
 * B moves from its current value part of the way to b.  However late b is, and whatever
 * addition is lost, B stays a mean of batch statistics and a variance stays positive.
 *
 * Ticket k is part k % ranks of step k / ranks.  Rank 0 computes too, and reports a
 * step once there are as many new gradients as ranks, from whichever ranks.
 *
 * Sent: only a summary at the end; 4 d values per gradient pass through memory.
 * Results depend on timing under MPI and are reproducible on simulated ranks.
 * Optimizer state is reset by a resume.  A rank that dies ends the run.  The staleness
 * of a gradient is the number that others applied between its read and its update. */

#include "comm/monitor/trace.h"
#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/sim/sim.h"
#include "model/buffers.h"
#include "train/common/async_stats.h"
#include "train/common/batch.h"
#include "train/common/cost.h"
#include "train/common/observer.h"
#include "train/hogwild/worker.h"
#include "train/nap.h"
#include "train/synchronous/report.h"
#include "train/trainer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct hogwild {
    double flops, nap;
} hogwild;

static const tally_option options[] = {
    TALLY_OPTION(REAL, hogwild, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with simulated ranks"),
    TALLY_OPTION(REAL, hogwild, nap, "0", "[0, 3600]",
                 "seconds to sleep before each gradient, to emulate computation"),
    TALLY_END,
};

/* ---- the races ---- */

/* Copies the shared weights into w, and the shared buffers into the objective. */
static void read_shared(const worker *h, tally_real *w)
{
    const tally_objective *f = h->f;

    for (size_t i = 0; i < f->layout.length; i++)
        __atomic_load(&h->shared[i], &w[i], __ATOMIC_RELAXED);
    for (size_t i = 0; i < f->kept.length; i++)
        __atomic_load(&h->buffers[i], &f->buffers[i], __ATOMIC_RELAXED);
}

static void add_step(worker *h)
{
    for (size_t i = 0; i < h->f->layout.length; i++) {
        tally_real w;

        __atomic_load(&h->shared[i], &w, __ATOMIC_RELAXED);
        w += h->u[i] - h->v[i];
        __atomic_store(&h->shared[i], &w, __ATOMIC_RELAXED);
    }
}

static void update_buffers(worker *h)
{
    const tally_objective *f = h->f;
    size_t statistics = tally_buffers_statistics(f);

    for (size_t i = statistics; i < f->kept.length; i++) /* the loss scale */
        __atomic_store(&h->buffers[i], &f->buffers[i], __ATOMIC_RELAXED);
    for (size_t i = 0; i < statistics; i++) {
        tally_real b;

        __atomic_load(&h->buffers[i], &b, __ATOMIC_RELAXED);
        b += (f->buffers[i] - b) / (tally_real)h->comm->size;
        __atomic_store(&h->buffers[i], &b, __ATOMIC_RELAXED);
    }
}

static void add_score(sums *mine, const tally_score *score)
{
    mine->loss_sum = mine->loss_sum + score->loss_sum;
    mine->correct += score->correct;
    mine->count += score->count;
}

/* ---- a gradient ---- */

/* Tests a receive that never completes.  Simulated ranks with earlier clocks run first,
 * and MPI makes progress. */
static tally_status yield_to_others(worker *h)
{
    bool done;

    return tally_test(h->comm, &h->yield, &done, NULL);
}

static tally_status compute(worker *h, uint64_t ticket, tally_step t,
                            tally_score *score)
{
    tally_comm *c = h->comm;
    const hogwild *o = h->options;
    uint64_t parts = (uint64_t)h->comm->size;
    tally_samples s =
        trainer_batch(h->sampler, h->learner.weighting, c->size, ticket / parts,
                      (int)(ticket % parts), true, h->rows);
    double begin = tally_now(c), busy = trainer_busy(c),
           lingered = tally_learner_delayed(&h->learner);
    double declared = trainer_batch_seconds(h->f, c, s, o->flops);
    const tally_real *at;

    tally_trace_turn(c->trace, "gradient", begin);
    trainer_nap(c, o->nap);
    tally_spend(c, declared);
    h->learner.declared = o->nap + declared;
    TALLY_TRY(tally_learner_place(&h->learner, &t, &at));
    TALLY_TRY(tally_learner_gradient(&h->learner, &t, at, s, h->g, (tally_listener){0},
                                     score));
    double end = tally_now(c);
    tally_trace_turn(c->trace, "apply", end);
    tally_spend(c, sim_charges_of(c).update + sim_charges_of(c).coding);
    h->mine.worker.computing += end - begin;
    h->mine.worker.starved += trainer_starved(
        c, begin, busy, o->nap + tally_learner_delayed(&h->learner) - lingered);
    return yield_to_others(h);
}

static tally_status apply_update(worker *h, tally_step t)
{
    tally_span all = {0, h->f->layout.length};
    tally_view v = {0};

    TALLY_TRY(tally_learner_propose(&h->learner, &t, all, &v));
    TALLY_TRY(tally_learner_apply(&h->learner, &t, all, v));
    add_step(h);
    update_buffers(h);
    return TALLY_OK;
}

/* A non-finite gradient is not applied, but its samples count as done. */
static void reject_gradient(worker *h)
{
    uint64_t limit = MAX_REJECTED * (uint64_t)h->comm->size;

    h->mine.worker.refused++;
    h->state->refused++;
    h->state->done++;
    if (++h->state->rejected_in_a_row < limit) return;
    h->state->has_diverged = true;
    h->state->stop = true;
}

static tally_status process_ticket(worker *h, uint64_t ticket)
{
    uint64_t parts = (uint64_t)h->comm->size;
    tally_step t = {.number = ++h->steps,
                    .rate = tally_schedule_rate(h->schedule, ticket / parts)};
    tally_score score = {0};

    tally_trace_do(h->comm, "pull");
    tally_trace_step(h->comm->trace, h->steps);
    uint64_t before = h->state->done;
    read_shared(h, h->v);
    memcpy(h->u, h->v, h->f->layout.length * sizeof *h->u);
    tally_status status = compute(h, ticket, t, &score);
    const bool is_finite = !status && tally_all_finite(h->g, h->f->layout.length) &&
                           tally_all_finite(h->f->buffers, h->f->kept.length);

    if (is_finite) status = apply_update(h, t);
    if (status != TALLY_DIVERGED) TALLY_TRY(status);
    if (status || !is_finite) {
        tally_error_clear();
        reject_gradient(h);
        return TALLY_OK;
    }
    h->state->rejected_in_a_row = 0;
    add_score(&h->sums[h->comm->rank], &score);
    h->mine.worker.speed += (double)score.count;
    const uint64_t done = h->state->done++;
    tally_server_stats_count(&h->mine.stats, &h->mine.worker, done - before);
    return TALLY_OK;
}

/* ---- the loop ---- */

/* Early stopping, which only rank 0 knows of. */
static bool ended_early(const worker *h)
{
    return step_reporter_total(&h->reporter) * (uint64_t)h->comm->size < h->end;
}

static bool is_stopped(worker *h)
{
    if (h->reporter.reason || step_reporter_wants_stop(&h->reporter) || ended_early(h))
        h->state->stop = true;
    return h->state->stop;
}

static tally_status work(worker *h)
{
    while (!is_stopped(h)) {
        uint64_t ticket = h->state->next++;

        if (ticket >= h->end) return TALLY_OK;
        TALLY_TRY(process_ticket(h, ticket));
        TALLY_TRY(hogwild_report(h));
    }
    return TALLY_OK;
}

/* ---- open and close ---- */

static tally_status allocate(worker *h, tally_learner *learner)
{
    size_t length = h->f->layout.length, others = (size_t)h->comm->size;
    size_t batch = h->sampler ? h->sampler->batch : 0;

    h->v = tally_arena_allocate(&h->arena, length, sizeof *h->v);
    h->u = tally_arena_allocate(&h->arena, length, sizeof *h->u);
    h->g = tally_arena_allocate(&h->arena, length, sizeof *h->g);
    h->rows = tally_arena_allocate(&h->arena, batch, sizeof *h->rows);
    h->others = tally_arena_adopt(&h->arena, calloc(others, sizeof *h->others));
    h->receives = tally_arena_allocate(&h->arena, others, sizeof *h->receives);
    h->receive_list = tally_arena_allocate(&h->arena, others, sizeof(tally_request *));
    TALLY_TRY(tally_arena_check(&h->arena, "the gradient of %zu weights", length));
    TALLY_TRY(tally_learner_prepare(learner, false));
    h->learner = *learner;
    h->learner.w = h->u;
    h->learner.alone = true;
    return TALLY_OK;
}

/* Collective. */
static tally_status open_window(worker *h, const tally_real *w)
{
    tally_comm *c = h->comm;
    size_t length = h->f->layout.length, kept = h->f->kept.length;
    size_t bytes = sizeof(state) + (size_t)c->size * sizeof(sums) +
                   (length + kept) * sizeof *h->shared;

    TALLY_TRY(tally_agree(c, tally_share(c, bytes, &h->window)));
    h->state = h->window->base;
    h->sums = (sums *)(h->state + 1);
    h->shared = (tally_real *)(void *)(h->sums + c->size);
    h->buffers = h->shared + length;
    if (c->rank == 0) {
        memcpy(h->shared, w, length * sizeof *h->shared);
        tally_buffers_save(h->f, h->buffers);
        h->state->next = h->state->done =
            step_reporter_done(&h->reporter) * (uint64_t)h->comm->size;
    }
    return comm_barrier(c);
}

static void close(worker *h)
{
    tally_comm *c = h->comm;

    tally_abandon(c, &h->yield);
    for (int r = 1; h->receives && r < c->size; r++)
        tally_abandon(c, &h->receives[r - 1]);
    if (h->window) tally_unshare(c, h->window);
    tally_arena_free(&h->arena);
}

static tally_status run_worker(worker *h)
{
    h->end = step_reporter_total(&h->reporter) * (uint64_t)h->comm->size;
    h->reporter.begun = tally_now(h->comm);
    TALLY_TRY(
        tally_irecv(h->comm, h->comm->rank, HOGWILD_YIELD_TAG, NULL, 0, &h->yield));
    TALLY_TRY(hogwild_expect_summaries(h));
    TALLY_TRY(work(h));
    return hogwild_finish(h);
}

static tally_status snapshot(tally_run *run)
{
    read_shared(run->held, run->w);
    return TALLY_OK;
}

static tally_status train(tally_run *run)
{
    worker h = {.options = run->trainer_options,
                .comm = run->comm,
                .f = run->f,
                .sampler = run->f->source ? &run->sampler : NULL,
                .schedule = &run->schedule,
                .patience = run->options->patience,
                .reporter = step_reporter_open(run)};
    tally_status status = tally_server_stats_open(&run->result, run->workers);

    h.stats = run->result.tale;
    status = tally_agree(run->comm, status ? status : allocate(&h, run->learner));
    if (!status) status = open_window(&h, run->w);
    const char *no_windows = tally_library_windows_warning();
    if (no_windows) run_warn(run, "%s", no_windows);
    tally_watch_limit_silence(run->comm, (double)INFINITY); /* report.c has its own */
    run->held = &h;
    run->snapshot = snapshot;
    if (!status) status = run_worker(&h);
    if (!status) status = step_reporter_close(&h.reporter);
    if (!status && run->comm->rank == 0) {
        if (!ended_early(&h))
            read_shared(&h, run->w); /* else keep the evaluated weights */
        status =
            tally_server_stats_report(h.stats, run->options->codec, &run->observer);
    }
    run->snapshot = NULL;
    close(&h);
    return status;
}

/* All ranks work, and rank 0 holds what is evaluated and saved. */
static tally_status roles(tally_run *run)
{
    run->holders = 1;
    return TALLY_OK;
}

static tally_status open(tally_run *run)
{
    if (!run->comm->ops->share)
        return TALLY_FAIL(
            OPTION,
            "trainer hogwild shares weights in memory, which ranks of comm "
            "%s do not: start them with tally launch -n %d, without --ranks",
            run->comm->ops->about.name, run->comm->size);
    if (run->comm->nodes > 1)
        return TALLY_FAIL(
            OPTION,
            "trainer hogwild shares weights in memory: it is for the ranks "
            "of one host, not of %d",
            run->comm->nodes);
    return TALLY_OK;
}

/* A rank copies the weights twice, checks its gradient and adds its update, one value at a time. */
tally_status hogwild_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    enum { PASSES = 6 };

    (void)chosen;
    if (job->network.nodes > 1)
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer hogwild has no cost model on several hosts");
    cost->work = PASSES * job->pass;
    return TALLY_OK;
}

static const char declaration[] =
    "provides shared_weights batches_on_demand sgd_defaults\n"
    "reads prox balance\n"
    "rejects false_gradients: a rank that shares the weights can write any value; use --trainer server\n"
    "rejects codec: ranks share the weights in memory and send nothing\n"
    "if several_ranks rejects displacement_momentum: the momentum would repeat the "
    "steps of all other ranks; use --optimizer.form velocity";

const tally_trainer_ops tally_trainer_hogwild = {
    .about = {.name = "hogwild",
              .brief = "Hogwild!: lock-free updates of shared weights on one host",
              .paper = "Recht et al. 2011, Hogwild!",
              .options = options,
              .options_size = sizeof(hogwild),
              .brings = declaration},
    .traits = TALLY_STEPS_BY_RULE | TALLY_LOSES_RANKS,
    .roles = roles,
    .open = open,
    .train = train,
};
