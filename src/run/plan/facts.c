/* facts.c — gathers the facts of a plan from a run. */

#include "comm/nodes.h"
#include "comm/transport/mpi/launcher.h"
#include "data/graph/graph.h"
#include "data/holdout.h"
#include "data/schema.h"
#include "data/sequences.h"
#include "model/arch/decoder.h"
#include "model/net.h"
#include "plan/recipe/sparse.h"
#include "run/plan/request.h"
#include "run/setup/batch_norm.h"
#include "run/setup/transfer.h"
#include "train/common/learner/batch_statistics.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Each use of a weight is a multiplication and an addition in each of three passes.  These move each
 * weight three times, and each activation six times. */
static void describe_sample(const tally_net *net, model_facts *model)
{
    const tally_cost cost =
        tally_net_cost(net, (tally_batch_size){.examples = 1, .rows = 1, .counted = 1});
    const double weights = fmax((double)net->layout->length, 1);

    model->uses = fmax(cost.flops / 6 / weights, 1);
    model->activations = fmax((cost.bytes / sizeof(tally_real) - 3 * weights) / 6, 1);
    if (tally_net_takes_sparse(net)) model->table_width = (double)net->layers[0].out;
}

static model_facts describe_model(const tally_run *run, const plan_facts *facts)
{
    const recipe job = recipe_of(run->config, facts);
    char spec[TALLY_SPEC_MOST];
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};
    model_facts model = {.fan_in = 1, .width = 1, .uses = 1, .activations = 1};
    double sum = 0, count = 0;

    if (tally_net_build(&net, sparse_model_spec(&job, spec), &run->source))
        tally_error_clear();
    else
        describe_sample(&net, &model);
    for (size_t i = 0; i < weights.count; i++) {
        const tally_tensor *t = &weights.tensors[i];

        if (t->kind != TALLY_WEIGHT || t->span.count == 0) continue;
        model.width = (double)t->span.count / (double)t->shape[0];
        sum += model.width * (double)t->span.count;
        count += (double)t->span.count;
        model.fan_in = sum / count;
        model.matrices++;
        model.has_convolutions |= t->dimensions > 2;
    }
    model.weights = (double)weights.length;
    model.is_transformer = net.decoder != NULL;
    if (net.decoder) model.dropout = net.decoder->config_dropout;
    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    model.gets_new_head = run_gets_new_head(run);
    model.needs_batches =
        run_batch_norm_min_batch(run->options->model, &run->source) > 1;
    return model;
}

static double count_held_out(const tally_run *run)
{
    double size = 0;

    /* The option was checked when it was set. */
    (void)tally_holdout_parse(run->options->holdout, &size);
    if (isnan(size)) size = tally_holdout_default(&run->source);
    return (double)tally_holdout_count(size, run->source.train_count);
}

/* The test split begins where the training tokens end. */
static double count_tokens(const tally_run *run)
{
    const recipe r = recipe_of(run->config, NULL);
    const tally_sequences *q = tally_sequences_of(&run->source);

    if (q) return (double)q->of[TALLY_TEST].first / (double)run->source.train_count;
    return plan_predicts_tokens(&r) ? (double)run->source.features : 1;
}

static double count_columns(const tally_source *s)
{
    if (!s->ops || !tally_provides(&s->ops->about, NULL, "csv_columns"))
        return (double)s->features;
    const tally_schema *schema = tally_csv_schema(s);
    double columns = 0;

    for (size_t i = 0; i < schema->count; i++)
        columns += schema->column[i].kind != TALLY_IGNORED;
    return fmax(columns, 1);
}

/* All ranks must see the same rows, on a known scale. */
static bool uses_ridge(const tally_run *run)
{
    const recipe r = recipe_of(run->config, NULL);

    return !run->like && r.has[CAP_tabular] &&
           !(r.has[CAP_sparse_features] && tally_sparse_source_of(&run->source)) &&
           !r.has[CAP_unscaled_features] && !r.has[CAP_block_order];
}

static int find_host_divisor(const tally_nodes *hosts)
{
    if (!hosts || hosts->least == hosts->most) return 0;
    for (int divisor = hosts->least;; divisor--) {
        int k = 0;

        while (k < hosts->count && tally_nodes_width(hosts, k) % divisor == 0)
            k++;
        if (k == hosts->count) return divisor;
    }
}

plan_facts plan_facts_of(const tally_run *run)
{
    plan_facts facts = {.rows = (double)run->source.train_count,
                        .features = (double)run->source.features,
                        .classes = (double)run->source.classes,
                        .ranks = run->comm->size,
                        .hosts = run->comm->nodes,
                        .host_divisor = find_host_divisor(run->comm->topology),
                        .workers = run->workers,
                        .survives = tally_launcher_survives(getenv),
                        .only_evaluates = run->like != NULL};

    if (run->objective) facts.model.weights = (double)run->objective->layout.length;
    if (!run->source.train_count) return facts;
    const tally_sparse_source *sparse = tally_sparse_source_of(&run->source);

    facts.entries = sparse ? sparse->mean_entries : 0;
    facts.tokens = count_tokens(run);
    facts.columns = count_columns(&run->source);
    if (run->source.ops && tally_provides(&run->source.ops->about, NULL, "graph_nodes"))
        facts.unused = tally_graph_unused_share(run->source.schema);
    facts.has_validation_files = run->source.validate_count > 0;
    facts.held_out = count_held_out(run);
    if (!run->objective) facts.model = describe_model(run, &facts);
    if (run->options->batch_norm != BATCH_NORM_SYNC)
        facts.model.norm = run_batch_norm_facts(run);
    if (uses_ridge(run))
        facts.ridge = ridge_facts_of(&run->source, (size_t)facts.columns);
    if (run->options->pipeline > 1)
        facts.model.norm_values = run_batch_norm_values(run);
    return facts;
}
