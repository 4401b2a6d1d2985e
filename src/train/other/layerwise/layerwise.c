/* layerwise.c — trainer layerwise in a run: options, the loop, accounting and checkpoints.
 *
 * After step k every layer has been updated with k batches.  A checkpoint holds the batches in
 * flight of all layers, so a run resumes with the same bits on any number of ranks. */

#include "train/other/layerwise/layerwise.h"

#include "base/scalar.h"
#include "base/stop.h"
#include "comm/comm.h"
#include "train/common/learner/learner.h"
#include "train/common/observer.h"
#include "train/common/stages/model.h"
#include "train/pace.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

typedef struct trainer {
    tally_arena arena;
    layerwise_plan plan;
    layerwise_stage stage; /* open during training */
    stage_model model;
    trainer_pace pace;
} trainer;

static const tally_option options[] = {
    TALLY_OPTION(
        CHOICE, layerwise_options, bits, "4", LAYERWISE_BITS_WORDS,
        "bits per activation and gradient between layers; 32: no quantization"),
    TALLY_OPTION(
        COUNT, layerwise_options, delay, "1", "[0, 64]",
        "steps that a message may take to the next layer; 0: no stale gradients"),
    TALLY_OPTION(
        REAL, layerwise_options, damping, "6", "[0.001, inf)",
        "weight of the proximal term, relative to the variance of a layer's input"),
    TALLY_OPTION(
        CHOICE, layerwise_options, init, "orthogonal", "orthogonal|model",
        "initial weights without --init-from: mirrored orthogonal, or the model's own"),
    TALLY_OPTION(REAL, layerwise_options, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with simulated ranks"),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"in_flight", TALLY_SHARED, TALLY_OWN_LENGTH},
    {"unscaled",  TALLY_SHARED, TALLY_OWN_LENGTH},
    TALLY_END
};

/* ---- what the run calls between steps ---- */

static tally_status share(tally_comm *c, int root, tally_real *v, tally_span first,
                          tally_span last)
{
    return comm_broadcast(c, root, v + first.first,
                          (last.first + last.count - first.first) * sizeof *v);
}

static tally_status share_layers(tally_run *run)
{
    trainer *t = run->held;
    const layerwise_plan *plan = &t->plan;

    for (size_t s = 0; s < plan->stages; s++) {
        const layerwise_layer *first = &plan->layers[plan->first[s]],
                              *last = &plan->layers[plan->first[s + 1] - 1];
        const int root = tally_nodes_rank_at(plan->rank_order, (int)s);

        TALLY_TRY(
            share(run->comm, root, run->w, first->dense->span, last->dense->span));
        if (run->folder)
            TALLY_TRY(
                share(run->comm, root, t->stage.state, first->state, last->state));
    }
    return TALLY_OK;
}

static tally_status snapshot(tally_run *run)
{
    return stage_model_snapshot(&((trainer *)run->held)->model);
}

static tally_status score(tally_run *run, tally_split split, tally_score *sum)
{
    return stage_model_score(&((trainer *)run->held)->model, split, UINT64_MAX, sum);
}

static tally_status wait_for_all(void *context)
{
    tally_run *run = context;
    trainer *t = run->held;
    const double begin = tally_now(run->comm);
    double wait;

    TALLY_TRY(layerwise_flush(&t->stage));
    TALLY_TRY(
        trainer_pace_align(&t->pace, run->comm, tally_now(run->comm) - begin, &wait));
    run->spent.wait += wait;
    trainer_pace_account(&t->pace, &run->spent);
    return TALLY_OK;
}

/* ---- the loop ---- */

/* All ranks get the same report, so they fail together. */
static tally_status diverged(trainer *t, uint64_t step)
{
    TALLY_TRY(layerwise_flush(&t->stage));
    return tally_agree(t->stage.comm,
                       TALLY_FAIL(DIVERGED,
                                  "the loss of step %" PRIu64
                                  " is not finite; lower --lr or --trainer.delay",
                                  step));
}

static tally_status take_step(trainer *t, tally_run *run)
{
    tally_comm *c = run->comm;
    const layerwise_report *report = &t->stage.report;
    const double begin = trainer_pace_begin(c, run->step + 1);
    const double rate = tally_schedule_rate(&run->schedule, run->step);

    t->stage.wants_stop |= tally_stop_requested() || run->enough;
    stage_model_begin_update(&t->model);
    TALLY_TRY(layerwise_step(&t->stage, run->step, rate));
    trainer_pace_end(&t->pace, c, begin);
    trainer_pace_account(&t->pace, &run->spent);
    if (!isfinite(report->score.loss_sum)) return diverged(t, run->step + 1);
    run->step++;
    return run->after_step(run, &report->score, rate, report->stop != 0);
}

static tally_status open_stage(trainer *t, tally_run *run, tally_arena *arena)
{
    t->stage = (layerwise_stage){.plan = &t->plan,
                                 .comm = run->comm,
                                 .net = &run->net,
                                 .sampler = &run->sampler,
                                 .w = run->w,
                                 .state = run->trainer_state.at[0],
                                 .spent = &run->spent,
                                 .first_step = run->step};
    TALLY_TRY(layerwise_stage_open(&t->stage, arena));
    if (run->step || run->options->start ||
        t->plan.options->init == LAYERWISE_MODEL_INIT)
        return TALLY_OK;
    return layerwise_initialize(&t->stage);
}

static tally_status train(tally_run *run)
{
    trainer *t = run->held;
    TALLY_SCOPED_ARENA arena = {0};
    tally_status status = tally_agree(run->comm, open_stage(t, run, &arena));

    run->learner->control.barrier = (trainer_barrier){wait_for_all, run};
    while (!status && run->step < run->steps)
        status = take_step(t, run);
    if (!status) status = layerwise_flush(&t->stage);
    if (!status) status = snapshot(run);
    trainer_pace_tell(&t->pace, &run->result);
    layerwise_stage_close(&t->stage);
    return status;
}

/* ---- open and close ---- */

/* All ranks work on the same batches. */
static tally_status roles(tally_run *run)
{
    run->workers = 1;
    return TALLY_OK;
}

/* The run's own evaluation, which can also take a subset, needs all weights on every rank. */
static void choose_evaluation(trainer *t, tally_run *run)
{
    t->model = (stage_model){.run = run, .share = share_layers};
    t->model.evaluator = (stage_evaluator){
        .comm = run->comm, .net = &run->net, .sampler = &run->sampler, .w = run->w};
    t->model.evaluator.layout =
        (stage_layout){(int)t->plan.stages, 1, t->plan.first, 0, t->plan.rank_order};
    if (run->comm->nodes > 1 && run->sampler.validate_count && !run->like &&
        !stage_evaluation_needs_weights(&t->model.evaluator, TALLY_VALIDATE,
                                        UINT64_MAX))
        run->score = score;
}

static tally_status open(tally_run *run)
{
    trainer *t = run->held = calloc(1, sizeof *t);

    if (!t) return TALLY_FAIL(MEMORY, "no memory for trainer layerwise");
    t->plan.options = run->trainer_options;
    t->plan.shares = run->options->pipeline_shares;
    t->plan.rank_order = run->learner->rank_order;
    t->plan.batch = tally_min(run->sampler.batch, run->sampler.train_count);
    TALLY_TRY(layerwise_plan_open(&t->plan, &t->arena, &run->net, run->comm->size));
    if (t->plan.stages < (size_t)run->comm->size && !run->like)
        run_warn(run,
                 "trainer layerwise uses only %zu of the %d ranks: one per dense layer",
                 t->plan.stages, run->comm->size);
    run->snapshot = snapshot;
    choose_evaluation(t, run);
    TALLY_TRY(tally_state_open(&run->trainer_state, slots, &run->f->layout));
    TALLY_TRY(tally_state_resize(&run->trainer_state, 0, t->plan.state_length));
    /* The steps already minimize the loss of the training samples. */
    return run->sampler.validate_count ? stage_model_open_calibration(&t->model, 1)
                                       : TALLY_OK;
}

static void close(tally_run *run)
{
    trainer *t = run->held;

    if (!t) return;
    stage_model_close(&t->model);
    tally_arena_free(&t->arena);
    free(t);
    run->held = NULL;
}

static const char declaration[] =
    "provides calibration proximal_layers layer_stages\n"
    "reads balance pipeline_shares\n"
    "reads loss class_weights rate schedule warmup batch global_batch epochs sampling\n"
    "defines method batch global_batch\n"
    "rate=1.2 schedule=cosine batch=64 epochs=8\n"
    "if init=orthogonal ignores model.init: without --trainer.init model\n"
    "rejects rule: the proximal step replaces the optimizer\n"
    "rejects accumulate: a layer is fitted to one batch at a time\n"
    "rejects sequences: the layers need samples of one size\n"
    "rejects own_objective: the trainer updates the layers of --model\n"
    "rejects penalty: the proximal step has no penalty term";

const tally_trainer_ops tally_trainer_layerwise = {
    .about = {.name = "layerwise",
              .brief = "delayed pipelined backpropagation with a proximal step",
              .paper = "after Frerix et al. 2018, arXiv:1706.04638",
              .options = options,
              .options_size = sizeof(layerwise_options),
              .brings = declaration},
    .roles = roles,
    .no_exchange = true,
    .open = open,
    .train = train,
    .close = close,
};
