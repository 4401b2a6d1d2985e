/* optimization.c — opens what updates the weights of a run. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "model/net.h"
#include "optim/optimizer/rule.h"
#include "optim/prox/prox.h"
#include "optim/schedule/schedule.h"
#include "parallel/buckets/plan.h"
#include "plan/exchange/buckets.h"
#include "plan/request/settings.h"
#include "run/balance/global_batch.h"
#include "run/footprint.h"
#include "run/internals.h"
#include "run/rows/sharded_table.h"
#include "run/setup/setup.h"
#include "run/setup/sparse.h"
#include "train/admm/driver.h"
#include "train/common/learner/byzantine.h"

#include <stdlib.h>

/* The run's own part of a checkpoint: see run/checkpoint/policy.h. */
static const tally_slot slots[] = {
    {"loss_sum",     TALLY_SHARED, TALLY_ONCE},
    {"count",        TALLY_SHARED, TALLY_ONCE},
    {"step_samples", TALLY_SHARED, TALLY_ONCE},
    {"validate",     TALLY_SHARED, TALLY_ONCE},
    TALLY_END
};

static const uint64_t steps_most = (uint64_t)1 << 63;

static tally_status count_steps(tally_run *run)
{
    const tally_config *o = run->options;

    if (run->f->source)
        run->steps_per_epoch =
            tally_divide_up(run->sampler.train_count, run_planned_batch(run));
    else if (!run->steps_per_epoch) /* the trainer may have set it */
        run->steps_per_epoch = o->steps;
    if (!o->steps && run->steps_per_epoch > steps_most / o->epochs)
        return TALLY_FAIL(
            OPTION,
            "--epochs %llu of %llu steps each is more than 2^63 steps; use "
            "fewer epochs",
            (unsigned long long)o->epochs, (unsigned long long)run->steps_per_epoch);
    run->steps = o->steps ? o->steps : o->epochs * run->steps_per_epoch;
    if (run->steps == 0)
        return TALLY_FAIL(OPTION,
                          "an objective without data needs steps, such as steps=100");
    if (run->steps_per_epoch == 0) run->steps_per_epoch = run->steps;
    return TALLY_OK;
}

/* The name of the last layer with a weight matrix; "none" if that is tied to an embedding, or in
 * a later stage. */
static const char *output_layer(const tally_net *net)
{
    for (size_t i = net->count; !net->after && i-- > net->before;) {
        const tally_layer *l = &net->layers[i];

        if (l->shared) break;
        for (size_t k = l->first_tensor; k < l->first_tensor + l->tensors; k++)
            if (net->layout->tensors[k].kind == TALLY_WEIGHT) return l->name;
    }
    return "none";
}

static tally_status check_layer_name(const tally_net *net, tally_substring name)
{
    for (size_t i = 0; i <= net->count; i++)
        if (tally_substring_is(name, i < net->count ? net->layers[i].name : "none"))
            return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "--optimizer.output %.*s: the model has no such layer; its output "
        "layer is %s",
        (int)name.length, name.at, output_layer(net));
}

tally_status run_optimizer_spec(const tally_run *run, char spec[TALLY_SPEC_MOST])
{
    const char *rule = run->options->rule;
    const tally_substring named = tally_spec_value(NULL, rule, "output");
    const tally_net *net = tally_net_of(&run->net);
    size_t used = 0;

    tally_text_append(spec, TALLY_SPEC_MOST, &used, "%s", rule);
    if (!net || !tally_spec_provides(&tally_rule_family, rule, "output_layer_option"))
        return TALLY_OK;
    if (named.at) return check_layer_name(net, named);
    tally_text_append(spec, TALLY_SPEC_MOST, &used, ",output=%s", output_layer(net));
    return TALLY_OK;
}

static tally_status open_learner(tally_run *run, const char *rule)
{
    const tally_config *o = run->options;
    tally_learner *l = run->learner;

    TALLY_TRY(tally_prox_open(&run->prox, o->prox));
    *l = (tally_learner){
        .rule = &run->rule, .clip = &run->clip, .prox = &run->prox, .shards = o->zero};
    l->weighting = &run_internals_of(run)->weighting;
    byzantine_wrap(l, &run->attack);
    TALLY_TRY(tally_learner_open(l, run->f, rule, o->clip, o->seed));
    run->w = l->w;
    return TALLY_OK;
}

/* The learning rate is scaled here, because only the run knows the global batch size. */
static tally_status open_schedule(tally_run *run)
{
    const tally_config *o = run->options;
    tally_scaling scaling = (tally_scaling)o->rate_scaling;
    uint64_t batch = run_planned_batch(run);
    double rate = o->rate * tally_scaling_factor(scaling, batch, o->rate_reference);

    if (scaling != TALLY_SCALING_NONE && !run->f->source)
        return TALLY_FAIL(
            OPTION,
            "--lr-scaling needs data: an objective without data has no batch size");
    TALLY_TRY(
        tally_schedule_open(&run->schedule, o->schedule, rate, o->warmup, run->steps));
    if (scaling != TALLY_SCALING_NONE) run->schedule.start = o->rate;
    return tally_schedule_open(&run->growth, o->batch_schedule, 1, 0, run->steps);
}

/* A program's objective may report half a matrix as complete. */
static tally_status open_buckets(tally_run *run)
{
    size_t bytes = 0;

    TALLY_TRY(plan_bucket_bytes(run->options, !run->objective, &bytes));
    return tally_plan(run_exchanged_layout(run), bytes, &run->plan, &run->plan_count);
}

/* What needs no weights.  rule <- the optimizer's spec. */
static tally_status open_length(tally_run *run, char rule[TALLY_SPEC_MOST])
{
    TALLY_TRY(count_steps(run));
    if (!tally_derived_find(run->config, "warmup"))
        tally_settings_fit_warmup(run->config, run->steps);
    return run_optimizer_spec(run, rule);
}

tally_status run_describe_optimization(tally_run *run)
{
    char rule[TALLY_SPEC_MOST];

    TALLY_TRY(open_length(run, rule));
    TALLY_TRY(run_choose_row_updates(run));
    TALLY_TRY(open_schedule(run));
    return tally_provides(&run->trainer->about, NULL, "full_batch") ? admm_describe(run)
                                                                    : TALLY_OK;
}

tally_status run_open_optimization(tally_run *run)
{
    char rule[TALLY_SPEC_MOST];

    TALLY_TRY(open_length(run, rule));
    TALLY_TRY(run_open_sharded_table(run, rule));
    TALLY_TRY(tally_footprint_check(run));
    TALLY_TRY(open_learner(run, rule));
    TALLY_TRY(open_schedule(run));
    TALLY_TRY(run_choose_row_updates(run));
    TALLY_TRY(open_buckets(run));
    TALLY_TRY(tally_state_open(&run->state, slots, &run->f->layout));
    TALLY_TRY(run_read_initial_weights(run));
    if (!run->options->zero) TALLY_TRY(tally_rule_start(&run->rule, run->w));
    return tally_footprint_share(run);
}

void run_close_optimization(tally_run *run)
{
    tally_state_close(&run->state);
    if (run->internals) tally_state_close(&run_internals_of(run)->cycles.state);
    free(run->plan);
    tally_schedule_close(&run->schedule);
    tally_schedule_close(&run->growth);
    if (run->learner) tally_learner_close(run->learner);
    tally_prox_close(&run->prox);
    run_close_sharded_table(run);
}
