/* batch_norm.c — gives batch normalization enough samples, or refuses the run.
 *
 *     values per channel = samples of a micro-batch x positions in a sample x replicas
 *
 * Replicas count only if they share their statistics.  A single value is normalized to 0,
 * so nothing passes the layer in either direction; two are normalized to -1 and 1. */

#include "run/setup/batch_norm.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/network.h"
#include "data/sequences.h"
#include "model/layer/norm.h"
#include "model/net.h"
#include "plan/request/settings.h"
#include "train/common/learner/batch_statistics.h"
#include "train/common/observer.h"
#include "train/research/task/task.h"
#include "train/trainer.h"

#include <stdio.h>

/* The layer with the fewest values per channel. */
typedef struct narrowest_layer {
    uint64_t values; /* for each sample of a rank's micro-batch; 0: there is no layer */
    char name[TALLY_NAME_MOST];
    bool any_shares; /* some layer of the model shares its statistics */
} narrowest_layer;

static uint64_t count_sharing_replicas(const tally_run *run)
{
    const bool shares =
        tally_provides(&run->trainer->about, run->trainer_options, "synchronous") &&
        batch_norm_method_shares(run->options);

    return shares ? (uint64_t)run->workers : 1;
}

static uint64_t count_samples(const tally_run *run)
{
    return batch_norm_samples(run->options, run->source.train_count,
                              (uint64_t)run->workers);
}

/* Elsewhere --batch-size counts tasks or packed sequences, or --model is not trained. */
static bool trains_model_on_batches(const tally_run *run)
{
    return !run->like && !run->objective && !run->trainer->objective &&
           tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) && run->source.ops &&
           !tally_sequences_of(&run->source) &&
           !tally_spec_provides(&tally_task_family, run->options->task, "episodes");
}

static void consider_layer(const tally_layer *l, uint64_t replicas,
                           narrowest_layer *narrowest)
{
    if (!tally_provides(&l->ops->about, l->options, "batch_statistics")) return;
    const bool shares = tally_provides(&l->ops->about, l->options, "shared_statistics");
    const uint64_t values = l->in / tally_norm_channels(l) * (shares ? replicas : 1);

    narrowest->any_shares |= shares;
    if (narrowest->values && narrowest->values <= values) return;
    narrowest->values = values;
    snprintf(narrowest->name, sizeof narrowest->name, "%s", l->name);
}

/* An invalid model is reported when the run opens it. */
static narrowest_layer narrowest_of(const char *model, const tally_source *source,
                                    uint64_t replicas)
{
    narrowest_layer narrowest = {0};
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};
    const tally_status status = tally_net_build(&net, model, source);

    for (size_t i = 0; !status && i < net.count; i++)
        consider_layer(&net.layers[i], replicas, &narrowest);
    if (status) tally_error_clear();
    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    return narrowest;
}

/* Only small batches are examined. */
static narrowest_layer find_narrowest(const tally_run *run)
{
    if (!trains_model_on_batches(run) || count_samples(run) >= PREFERRED_VALUES)
        return (narrowest_layer){0};
    return narrowest_of(run->options->model, &run->source, count_sharing_replicas(run));
}

bool run_has_batch_norm(const tally_run *run)
{
    return trains_model_on_batches(run) &&
           narrowest_of(run->options->model, &run->source, 1).values > 0;
}

uint64_t run_batch_norm_min_batch(const char *model, const tally_source *source)
{
    const uint64_t values = narrowest_of(model, source, 1).values;

    return values ? (MIN_VALUES_WITHOUT_WARNING + values - 1) / values : 1;
}

uint64_t run_batch_norm_values(const tally_run *run)
{
    if (!trains_model_on_batches(run)) return 0;
    return narrowest_of(run->options->model, &run->source, count_sharing_replicas(run))
        .values;
}

/* ---- statistics of all ranks, or of each ---- */

bool run_shares_batch_statistics(const tally_run *run)
{
    return trains_model_on_batches(run) && count_sharing_replicas(run) > 1 &&
           narrowest_of(run->options->model, &run->source, 1).any_shares;
}

batch_norm_facts run_batch_norm_facts(const tally_run *run)
{
    if (!trains_model_on_batches(run)) return (batch_norm_facts){0};
    const narrowest_layer l = narrowest_of(run->options->model, &run->source, 1);

    return (batch_norm_facts){l.values, l.any_shares};
}

bool run_batch_norm_is_local(const tally_run *run)
{
    const int mode = run->options->batch_norm;

    if (mode != BATCH_NORM_AUTO) return mode == BATCH_NORM_LOCAL;
    const batch_norm_facts f = run_batch_norm_facts(run);

    return batch_norm_may_be_local(run->options, &f, run->source.train_count,
                                   run->workers);
}

void run_note_batch_norm(const tally_run *run)
{
    if (run->options->batch_norm == BATCH_NORM_LOCAL &&
        tally_derived_find(run->config, "batch_norm"))
        run_say(
            run,
            "batch normalization uses the statistics of each rank's batch, and evaluation their mean; "
            "--batch-norm sync shares them, for two exchanges per layer and step");
    if (tally_network_has_latency(run->comm) && run_shares_batch_statistics(run))
        run_say(
            run,
            "synchronized batch normalization waits for the network twice per layer and step; "
            "--batch-norm local avoids that");
}

/* Keeps the global batch size if it is large enough. */
static void advise(const tally_run *run, const narrowest_layer *l, char *text,
                   size_t capacity)
{
    const tally_config *o = run->options;
    const uint64_t size = batch_norm_merged_size(o, l->values);

    if (batch_norm_takes_single_samples(o))
        snprintf(text, capacity, "use --estimator svrg --batch-size %llu",
                 (unsigned long long)tally_max(o->batch, PREFERRED_VALUES));
    else if (count_samples(run) < o->batch)
        snprintf(text, capacity, "use fewer ranks or more data");
    else if (size * l->values >= MIN_VALUES_WITHOUT_WARNING)
        snprintf(text, capacity, "use --batch-size %llu --accumulate %llu",
                 (unsigned long long)size,
                 (unsigned long long)(o->batch * o->accumulate / size));
    else
        snprintf(text, capacity, "%s --batch-size %d",
                 run->resume ? "start a new run with" : "use", PREFERRED_VALUES);
}

tally_status run_check_batch_norm(const tally_run *run)
{
    const narrowest_layer l = find_narrowest(run);
    char advice[96], message[512];

    if (!l.values) return TALLY_OK;
    const uint64_t values = l.values * count_samples(run);

    if (values == 0 || values >= MIN_VALUES_WITHOUT_WARNING) return TALLY_OK;
    advise(run, &l, advice, sizeof advice);
    snprintf(message, sizeof message,
             "layer %s: batch normalization over %llu %s; %s, or replace the layer "
             "with layer_norm",
             l.name, (unsigned long long)values,
             values == 1 ? "value per channel always gives 0, so the model cannot train"
                         : "values per channel trains poorly",
             advice);
    if (values == 1 && !run->resume) return TALLY_FAIL(OPTION, "%s", message);
    run_warn(run, "%s", message);
    return TALLY_OK;
}
