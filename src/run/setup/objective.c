/* objective.c — opens the objective that a run minimizes, from the inside out.
 *
 *     the task's objective, the trainer's, or a program's own
 *     its samples: the sampler, --augment and --adversary
 *     the gradient estimator
 *     its stage of a pipeline
 *     the penalty, whose gradient is exact and needs no estimate */

#include "base/scalar.h"
#include "base/text.h"
#include "comm/collective/records/fold.h"
#include "data/shards.h"
#include "data/source.h"
#include "model/forward_gradient.h"
#include "model/net.h"
#include "optim/estimate.h"
#include "optim/penalty/penalty.h"
#include "run/balance/global_batch.h"
#include "run/config/config.h"
#include "run/data/order.h"
#include "run/evaluation.h"
#include "run/footprint.h"
#include "run/health/end_of_turn.h"
#include "run/internals.h"
#include "run/setup/batch_norm.h"
#include "run/setup/earlier_samples.h"
#include "run/setup/setup.h"
#include "run/setup/stages.h"
#include "run/setup/transfer.h"
#include "train/common/observer.h"
#include "train/research/task/adversarial/adversarial_training.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>

/* The run folder must not depend on a model file. */
static tally_status embed_model(tally_run *run)
{
    bool fits, kept = run->resume || run->options->out;

    TALLY_TRY(tally_config_hold(run, &fits));
    if (!fits && kept)
        run_warn(run,
                 "the model definition is too long to be stored in the run folder, "
                 "which refers to its file instead; do not move or change that file");
    return TALLY_OK;
}

static tally_status open_net(tally_run *run)
{
    if (run->trainer->objective) return run->trainer->objective(run);
    TALLY_TRY(run_prepare_transfer(run));
    TALLY_TRY(run_check_batch_norm(run));
    TALLY_TRY(tally_footprint_check_plan(run));
    TALLY_TRY(run_plan_shares(run));
    TALLY_TRY(run_task_open(&run_internals_of(run)->task, run));
    TALLY_TRY(run_record_base_model(run));
    tally_warn_untrained_end_of_turn(run);
    return embed_model(run);
}

static tally_status open_sampler(tally_run *run, const tally_saved_schema *earlier)
{
    const tally_config *o = run->options;

    if (!run->f->source) return run_check_early_stop(run);
    TALLY_TRY(run_size_holdout(run));
    TALLY_TRY(tally_sampler_open(&run->sampler, run->f->source, o->seed, o->validate,
                                 o->batch * o->accumulate, run->workers));
    TALLY_TRY(run_omit_trained_samples(run));
    if (earlier->skips_validation) run_stop_validating(run);
    TALLY_TRY(run_check_early_stop(run));
    run->sampler.anew = o->sampling == 1;
    if (!earlier->found) return TALLY_OK;
    run->sampler.apart = earlier->apart;
    run->planned = earlier->steps
                       ? earlier->steps
                       : earlier->epochs * tally_divide_up(run->sampler.train_count,
                                                           run_planned_batch(run));
    return TALLY_OK;
}

tally_status run_open_sampler_alone(tally_run *run, const tally_saved_schema *earlier)
{
    run->net.source = &run->source;
    run->f = &run->net;
    TALLY_TRY(run_stratify(run, earlier));
    TALLY_TRY(open_sampler(run, earlier));
    return run_open_order(run, earlier);
}

static void report_class_weights(const tally_run *run, const tally_class_weights *w)
{
    if (!run->observer.said || run->comm->rank != 0) return;
    const tally_source *s = &run->source;
    json_auto_t *schema = json_loads(s->schema, 0, NULL);
    json_auto_t *names = tally_class_names(schema, s->classes);
    char text[256];
    size_t used = 0, c = 0;

    while (c < s->classes &&
           tally_text_append(text, sizeof text - 8, &used, "%s%.40s %.3g",
                             c ? ", " : "class weights: ",
                             json_string_value(json_array_get(names, c)),
                             w->of_class[c] * w->scale))
        c++;
    run_say(run, "%s%s", text, c < s->classes ? ", ..." : "");
}

/* Before augmentation, which builds the loss into a graph. */
static tally_status open_class_weights(tally_run *run)
{
    tally_class_weights *w = &run_internals_of(run)->class_weights;
    const char *spec = run->options->class_weights;

    if (!spec) return TALLY_OK;
    if (!tally_is_net(run->f))
        return TALLY_FAIL(OPTION, "--class-weights needs a network with a loss");
    TALLY_TRY(tally_class_weights_open(w, spec, &run->source, &run->sampler));
    run_internals_of(run)->weighting.classes = w;
    tally_loss_weigh(tally_net_loss(run->f), w);
    if (!tally_sampler_order(&run->sampler)) report_class_weights(run, w);
    return TALLY_OK;
}

tally_status run_count_classes(tally_run *run)
{
    tally_class_weights *w = &run_internals_of(run)->class_weights;
    const size_t classes = run->source.classes;
    tally_sampler sampler = run->sampler;
    tally_comm *c = run->comm;

    if (!w->of_class || !tally_sampler_order(&sampler)) return TALLY_OK;
    TALLY_SCOPED double *own = tally_allocate(classes, sizeof *own);

    sampler.size = c->size;
    TALLY_TRY(tally_agree(
        c, own ? tally_class_weights_count(&run->source, &sampler, c->rank, own)
               : TALLY_FAIL(MEMORY, "no memory for %zu classes", classes)));
    TALLY_TRY(tally_fold_doubles(c, own, classes));
    TALLY_TRY(tally_class_weights_set(w, run->options->class_weights, classes, own));
    report_class_weights(run, w);
    return TALLY_OK;
}

/* Needs the sampler, which knows the validation set. */
static tally_status open_augment(tally_run *run)
{
    const char *spec = run->options->augment;

    if (strcmp(spec, "none") == 0) return TALLY_OK;
    return tally_net_augment(&run->net, spec,
                             (tally_partners){&run->sampler, run_replica_of(run)});
}

static tally_status open_adversary(tally_run *run)
{
    const tally_config *o = run->options;

    if (strcmp(o->adversary, "none") == 0) return TALLY_OK;
    if (!tally_is_net(run->f))
        return TALLY_FAIL(
            OPTION,
            "--adversary %s perturbs the input of a network, but this run has "
            "none; remove --adversary",
            o->adversary);
    run->adversary = calloc(1, sizeof *run->adversary);
    if (!run->adversary) return TALLY_FAIL(MEMORY, "no memory for an adversary");
    TALLY_TRY(tally_adversary_open(run->adversary, o->adversary, run->f->source,
                                   run_micro_batch(run)));
    run->adversary->seed = o->seed;
    tally_adversary_attach(run->adversary, run->f);
    return TALLY_OK;
}

/* Refuses a layer with a zero gradient, below which nothing would learn. */
static tally_status check_differentiable(const tally_run *run)
{
    size_t count = 0;
    const tally_layer *l =
        run->f == &run->net ? tally_net_layers(run->f, &count) : NULL;

    if (run->like || /* it is scored, not trained */
        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) ||
        run->estimator.traits & TALLY_TAKES_NO_SLOPE)
        return TALLY_OK;
    for (size_t i = 0; i < count; i++)
        if (l[i].ops->flat)
            return TALLY_FAIL(
                UNSUPPORTED,
                "layer %s has a zero gradient, so the layers before it cannot "
                "learn with --estimator %s; use --trainer admm, --estimator zeroth "
                "or another activation",
                l[i].name, run->estimator.ops->about.name);
    return TALLY_OK;
}

static tally_status open_estimator(tally_run *run)
{
    const tally_config *o = run->options;
    tally_estimator *e = &run->estimator;

    e->sampler = run->f->source ? &run->sampler : NULL;
    e->rank = run->comm->rank;
    e->seed = o->seed;
    TALLY_TRY(tally_estimator_open(e, o->estimator, run->f));
    TALLY_TRY(check_differentiable(run));
    if (!e->ops->gradient) return TALLY_OK;
    if (run->comm->size > 1) run->sampler.owned = e->traits & TALLY_OWNS_ROWS;
    tally_estimate(&run->estimated, e);
    run->f = &run->estimated;
    return TALLY_OK;
}

tally_status run_open_objective(tally_run *run, const tally_saved_schema *earlier)
{
    const tally_config *o = run->options;

    run->f = run->objective ? run->objective : &run->net;
    TALLY_TRY(run_stratify(run, earlier));
    if (!run->objective) TALLY_TRY(open_net(run));
    TALLY_TRY(open_sampler(run, earlier));
    TALLY_TRY(run_open_order(run, earlier));
    TALLY_TRY(open_class_weights(run));
    TALLY_TRY(tally_regression_prepare(run));
    TALLY_TRY(run_task_prepare(&run_internals_of(run)->task, run));
    TALLY_TRY(open_augment(run));
    TALLY_TRY(open_adversary(run));
    TALLY_TRY(open_estimator(run));
    TALLY_TRY(run_open_stage(run));
    TALLY_TRY(tally_penalty_open(&run->penalty, o->penalty));
    if (run->penalty.ops) {
        TALLY_TRY(tally_penalise(&run->penalised, run->f, &run->penalty));
        run->f = &run->penalised;
    }
    return TALLY_OK;
}

/* The loader tells the cost model how long the examples are. */
tally_status run_describe_objective(tally_run *run, const tally_saved_schema *earlier)
{
    run_internals_of(run)->is_described = true;
    run->f = &run->net;
    TALLY_TRY(run_stratify(run, earlier));
    TALLY_TRY(run_prepare_transfer(run));
    TALLY_TRY(run_check_batch_norm(run));
    TALLY_TRY(run_task_describe(run->options, &run->source, (net_split){.stages = 1},
                                run->f));
    TALLY_TRY(tally_loader_open(tally_net_loader(run->f), &run->source, 1));
    TALLY_TRY(open_sampler(run, earlier));
    if (!run_follows_blocks(run)) TALLY_TRY(open_class_weights(run));
    TALLY_TRY(tally_loader_augment(tally_net_loader(run->f), run->options->augment,
                                   (tally_partners){&run->sampler}));
    TALLY_TRY(open_adversary(run));
    return run_describe_optimization(run);
}

void run_close_objective(tally_run *run)
{
    tally_objective_close(&run->penalised);
    tally_penalty_close(&run->penalty);
    run_close_stage(run);
    tally_objective_close(&run->estimated);
    tally_estimator_close(&run->estimator);
    tally_objective_close(&run->net);
    if (run->internals) {
        run_task_close(&run_internals_of(run)->task);
        run_close_order(run);
        run_close_samples(run);
        free(run_internals_of(run)->statistics.buffers);
        tally_class_weights_close(&run_internals_of(run)->class_weights);
    }
    if (run->adversary) tally_adversary_close(run->adversary);
    free(run->adversary);
}
