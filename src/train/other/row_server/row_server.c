/* row_server.c — asynchronous training of a table that is sharded over all ranks.
 *
 * Every rank serves a shard, and computes gradients on the rows that it pulls.  The ranks meet
 * after a round of steps, when no push is pending.  They then log, evaluate and save a
 * consistent model, and the length of a round bounds the staleness.
 *
 * Li et al., Scaling Distributed Machine Learning with the Parameter Server, OSDI 2014. */

#include "base/stop.h"
#include "base/system/memory.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"
#include "train/common/learner/learner.h"
#include "train/other/row_server/worker.h"
#include "train/synchronous/report.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

static const tally_option options[] = {
    TALLY_OPTION(REAL, row_server_options, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with --comm sim"),
    TALLY_OPTION(REAL, row_server_options, nap, "0", "[0, 3600]",
                 "seconds of sleep before each gradient, to emulate compute time"),
    TALLY_OPTION(FLAG, row_server_options, prefetch, "true", NULL,
                 "pull the rows of the next batch while this one is computed"),
    TALLY_OPTION(
        COUNT, row_server_options, round, "100", "[1, 100000]",
        "maximum steps after which the ranks wait for each other; 1: synchronous"),
    TALLY_END,
};

static tally_status check_shard(tally_run *run)
{
    const table_shard *s = &served_model_of(run->f)->service.shard;
    const uint32_t bad = first_bad_tensor(&s->layout, s->w);

    return tally_agree(run->comm,
                       bad ? TALLY_FAIL(DIVERGED,
                                        "after step %" PRIu64
                                        " %s has a weight that is not finite",
                                        run->step, s->layout.tensors[bad - 1].name)
                           : TALLY_OK);
}

/* The first rounds are short, so that progress and divergence show early. */
static uint64_t end_of_round(const tally_run *run, uint64_t max_steps)
{
    uint64_t end = run->step + 1;

    while (end < run->step + tally_min(max_steps, 3 * run->step) &&
           !tally_trainer_shows(run, end) && end != run->learner->control.check_step)
        end++;
    return end;
}

/* The time of the round is divided evenly among its steps. */
static tally_status report(tally_run *run, const row_step_score *scores, uint64_t steps,
                           tally_spent spent, bool stop)
{
    for (uint64_t i = 0; i < steps && run->step < run->steps; i++) {
        const tally_score score = {scores[i].loss_sum, (uint64_t)scores[i].correct,
                                   (uint64_t)scores[i].count};
        const double rate = tally_schedule_rate(&run->schedule, run->step);

        if (!isfinite(score.loss_sum))
            return tally_agree(run->comm, TALLY_FAIL(DIVERGED,
                                                     "the loss of step %" PRIu64
                                                     " is not finite; try a lower --lr",
                                                     run->step + 1));
        run->step++;
        run->result.seconds = run->spent.steps += spent.steps / (double)steps;
        run->spent.gradient += spent.gradient / (double)steps;
        run->spent.wait = run->spent.exchange += spent.exchange / (double)steps;
        run->spent.apply = run->spent.steps - run->spent.gradient - run->spent.exchange;
        TALLY_TRY(run->after_step(run, &score, rate, stop && i + 1 == steps));
    }
    return TALLY_OK;
}

/* The score after the last one counts the ranks that want to stop. */
static tally_status train_round(tally_run *run, row_worker *w, row_step_score *scores)
{
    tally_comm *c = run->comm;
    const uint64_t end = end_of_round(run, w->options->round), steps = end - run->step;

    memset(scores, 0, (steps + 1) * sizeof *scores);
    w->gradient_seconds = 0;
    row_service_set_step(&w->model->service, run->step);
    TALLY_TRY(comm_barrier(c));
    const double begin = tally_now(c), blocked = tally_blocked(c);

    TALLY_TRY(row_worker_train(w, run->step, end, scores));
    scores[steps].count = tally_stop_requested() || run->enough;
    TALLY_TRY(
        tally_all_reduce_once(c, scores, 3 * (steps + 1), TALLY_FLOAT64, TALLY_ADD));
    TALLY_TRY(served_model_read_dense(w->model, run->w));
    const tally_spent spent = {tally_now(c) - begin, w->gradient_seconds,
                               tally_blocked(c) - blocked};

    run->learner->gradient_norm = w->clip ? w->norm : w->model->service.shard.norm;
    TALLY_TRY(comm_barrier(c)); /* a rank that fails in the report serves no more */
    return report(run, scores, steps, spent, scores[steps].count > 0);
}

static tally_status hash_shards(served_model *m, tally_comm *c)
{
    const table_shard *s = &m->service.shard;
    const uint64_t own = XXH3_64bits(s->w, s->layout.length * sizeof *s->w);
    TALLY_SCOPED uint64_t *all = NULL;

    TALLY_TRY(tally_gather_to_root(c, &own, sizeof own, &all));
    if (all) m->hash = XXH3_64bits(all, (size_t)c->size * sizeof *all);
    return comm_broadcast(c, 0, &m->hash, sizeof m->hash);
}

static tally_status log_pushes(tally_run *run, const row_worker *w)
{
    TALLY_SCOPED uint64_t *all = NULL;
    char name[32];

    TALLY_TRY(tally_gather_to_root(run->comm, &w->pushes, sizeof w->pushes, &all));
    for (int r = 0; all && r < run->comm->size; r++) {
        snprintf(name, sizeof name, "server/pushes/%d", r);
        TALLY_TRY(run->metric(run, name, (double)all[r]));
    }
    return TALLY_OK;
}

static const tally_clip *clip_of(const tally_run *run, tally_clip_scope scope)
{
    return run->clip.ops && tally_clip_scope_of(&run->clip) == scope ? &run->clip
                                                                     : NULL;
}

/* A worker may touch any row, so its error feedback has the size of the whole model. */
static tally_status open(tally_run *run)
{
    static const tally_slot slots[] = {
        {"error", TALLY_PRIVATE, TALLY_OWN_LENGTH},
        TALLY_END
    };
    served_model *m = served_model_of(run->f);

    if (!m) return TALLY_OK;
    const size_t length = m->net->layout.length;

    m->service.shard.clip = clip_of(run, TALLY_CLIP_AGREED);
    TALLY_TRY(
        row_service_compress(&m->service, run->options->codec, run->options->seed));
    if (!m->service.worker.push.codec.biased) return TALLY_OK;
    TALLY_TRY(tally_memory_check(
        (double)length * sizeof(tally_real),
        "the error feedback of %.1f million weights, which bf16 and qsgd do not need",
        1e-6 * (double)length));
    TALLY_TRY(tally_state_open(&run->trainer_state, slots, &run->f->layout));
    return tally_state_resize(&run->trainer_state, 0, length);
}

static tally_status train(tally_run *run)
{
    __attribute__((cleanup(row_worker_close)))
    row_worker w = {run->trainer_options,
                    served_model_of(run->f),
                    &run->sampler,
                    run->learner->weighting,
                    run->w,
                    clip_of(run, TALLY_CLIP_LOCAL),
                    run->trainer_state.count ? run->trainer_state.at[0] : NULL,
                    run->sampler.shards && !run->options->balance};
    TALLY_SCOPED row_step_score *scores =
        tally_allocate(w.options->round + 1, sizeof *scores);
    const uint64_t first = run->step;

    if (!w.model)
        return TALLY_FAIL(OPTION,
                          "trainer row_server: this run was opened for evaluation");
    if (!scores)
        return tally_agree(run->comm, TALLY_FAIL(MEMORY, "no memory for a round"));
    w.model->service.shard.optimizer_start = run->learner->optimizer_start;
    TALLY_TRY(tally_agree(run->comm, row_worker_open(&w)));
    run->snapshot = check_shard;
    while (run->step < run->steps)
        TALLY_TRY(train_round(run, &w, scores));
    if (run->step > first)
        run->result.step_median_seconds =
            run->result.seconds / (double)(run->step - first);
    if (run->step > first) TALLY_TRY(log_pushes(run, &w));
    return hash_shards(w.model, run->comm);
}

static const char declaration[] =
    "reads shards balance\n"
    "provides sharded_table batches_on_demand\n"
    "implies rule=sgd\n"
    "needs optional_table: the first layer must be an embedding bag; use --trainer server\n"
    "rejects sign_updates: its momentum belongs to the workers; use --strategy vote\n"
    "needs row_updates: the servers update single rows; use --optimizer adamw, adam, adagrad or sgd\n"
    "rejects task own_objective estimator augment adversary penalty adapter freeze loss_scaling: it needs the whole table on one rank; use --trainer server\n"
    "rejects guard: its result depends on timing; use tally launch --elastic\n"
    "ignores bucket census";

const tally_trainer_ops tally_trainer_row_server = {
    .about =
        {.name = "row_server",
                .brief =
             "parameter server for sparse input: ranks pull and push rows of a sharded table",
                .paper = "Li et al. 2014, Scaling Distributed Machine Learning (OSDI)",
                .options = options,
                .options_size = sizeof(row_server_options),
                .brings = declaration},
    .traits = TALLY_STEPS_BY_RULE,
    .open = open,
    .train = train,
};
