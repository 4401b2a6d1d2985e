/* method_limits.c — warns before training of a method that does not suit the problem.
 *
 * Every strategy minimizes the loss of a run on one rank.  bench/quality checks that each one either
 * comes close to that run's score or gets one of these warnings. */

#include "run/health/method_limits.h"

#include "comm/two_level.h"
#include "data/shards.h"
#include "model/net.h"
#include "parallel/exchange/exchange.h"
#include "plan/recipe/recipe.h"
#include "run/internals.h"
#include "run/rows/exchange.h"
#include "run/setup/batch_norm.h"
#include "train/admm/admm.h"
#include "train/common/learner/learner.h"
#include "train/common/observer.h"

#include <math.h>

enum { SHORT_RUN_STEPS = 2000, MIN_SENDS_PER_WEIGHT = 4, MAX_LOCAL_WORKERS = 8 };

enum { MAX_BYTES_FACTOR = 3 }; /* over a plain all-reduce, without a warning */

/* The limit on the variance of the tokens in a global batch, over their squared mean.  It is
 * also about the relative bias of dividing by them. */
static const double max_token_variance = 0.25;

static bool has(const tally_run *run, const char *word)
{
    return tally_selection_has(&((const settings *)run->config)->selection, word);
}

static void warn(const tally_run *run, const char *limit, const char *remedy)
{
    run_warn(run, "%s, so the run may end with a worse model; %s", limit, remedy);
}

static bool takes_local_steps(const tally_run *run)
{
    return has(run, "mix") || has(run, "worker_steps");
}

static bool is_too_short_for_compressor(const tally_run *run)
{
    const recipe r = recipe_of(run->config, NULL);
    const double density = recipe_number(&r, "codec.k");
    /* A table's learning rate is low, and stale gradients lower it further. */
    const bool is_slow = has(run, "tabular") && has(run, "update_per_push");

    if (r.settings->mode == PLAN_FIXED) return false;
    if (has(run, "high_distortion")) return run->steps < SHORT_RUN_STEPS;
    if (has(run, "mix")) /* CHOCO */
        return !has(run, "averaged_rounds") && run->workers > MAX_LOCAL_WORKERS &&
               run->steps < SHORT_RUN_STEPS;
    return density > 0 && density < 1 &&
           density * (double)run->steps < MIN_SENDS_PER_WEIGHT * (is_slow ? 2 : 1);
}

/* A scale that suits neither the gradients nor their rare values. */
static bool has_coarse_scale(const tally_run *run)
{
    static const double max_threshold = 0.01, max_block = 1024;
    const recipe r = recipe_of(run->config, NULL);

    return r.settings->mode != PLAN_FIXED && !has(run, "mix") &&
           (recipe_number(&r, "codec.threshold") > max_threshold ||
            (has(run, "scaled_signs") && recipe_number(&r, "codec.block") > max_block));
}

static void check_compressor(const tally_run *run)
{
    if (has(run, "momentum_correction") && has(run, "momentum_sgd"))
        warn(run, "DGC and the optimizer both apply momentum", "use --optimizer sgd");
    if (!has(run, "coarse_messages")) return;
    if (has(run, "worker_steps"))
        warn(run, "sparse or coarse replies cannot keep up with a server's local steps",
             "use --compression qsgd:norm=inf,levels=7, or --strategy sparseloco");
    else if (has(run, "biased_messages") && has(run, "no_feedback"))
        warn(run, "this compressor is biased, and has no error feedback",
             "remove --exchange.memory none");
    else if (has_coarse_scale(run))
        warn(run, "the compressor's threshold or block is large", "use its default");
    else if (is_too_short_for_compressor(run))
        warn(run, "this compressor needs more steps to make up for its error",
             "train longer, or use --strategy powersgd");
}

/* On 16 workers, rounds cost an MLP 10 to 15 % in loss after 500 steps, and on 4 workers 2 to 4 %. */
static void check_local_steps(const tally_run *run)
{
    const settings *s = run->config;

    if (s->mode == PLAN_FIXED || has(run, "pretrained_weights")) return;
    if (has(run, "worker_steps") && !has(run, "asynchronous_rounds"))
        warn(run, "this consistency model learns more slowly than the default",
             "use --consistency lookahead");
    if (run->steps >= SHORT_RUN_STEPS) return;
    if (has(run, "averaged_rounds") && run->workers > MAX_LOCAL_WORKERS)
        warn(run, "rounds of local steps need a longer run on this many workers",
             "use at most 4 ranks, or --strategy powersgd");
    else if (has(run, "local_steps") && run->workers > 2 * MAX_LOCAL_WORKERS)
        warn(run, "the workers' own batches are too small in a run this short",
             "use at most 16 ranks, or --strategy powersgd");
}

static void check_recipe(const tally_run *run)
{
    const settings *s = run->config;

    if (s->why_fixed && !plan_is_given(s, "rate") && !plan_is_given(s, "rule") &&
        (has(run, "mix") || has(run, "codec") || has(run, "server_ranks")))
        warn(run, "no learning rate is derived for this method",
             "give --lr, which tally tune can find");
}

/* The default optimizer has that momentum, but a given one or the fixed default may lack it. */
static void check_aggregate(const tally_run *run)
{
    if (has(run, "variance_sensitive") && has(run, "synchronous") && !has(run, "mix") &&
        !has(run, "worker_momentum") && !has(run, "sign_updates"))
        warn(run,
             "without worker momentum, small attacks harm this rule more than the mean",
             "use --optimizer signum, or --aggregate centered_clip");
}

/* A new language model starts slowly on a server, and catches up later.  With 16 workers and one learning
 * rate for all layers, the loss of a small GPT was 9 % above one host's after 460 steps, and 0.5 % after
 * 1,080.  A higher rate for the embeddings closes that gap, and so does Muon. */
static void check_language_model(const tally_run *run)
{
    enum { CATCH_UP_STEPS = 750 };

    const recipe r = recipe_of(run->config, NULL);
    const bool has_many_workers = run->workers > MAX_LOCAL_WORKERS;
    const bool ends_early = plan_predicts_tokens(&r) && !run->options->start &&
                            !has(run, "orthogonal_updates") &&
                            run->steps < CATCH_UP_STEPS;

    if (r.settings->mode == PLAN_FIXED || !has(run, "tokens") ||
        has(run, "pretrained_weights"))
        return;
    if (has(run, "update_per_push") && has(run, "coarse_messages"))
        warn(run, "gradients that are stale and coarse slow a new language model down",
             "use --compression qsgd:norm=inf");
    else if (ends_early && has(run, "predicted_weights") && has_many_workers &&
             !has(run, "rule.embedding_ratio"))
        warn(run, "stale gradients slow a new language model down in a run this short",
             "train for 1000 steps or more, or use --optimizer adamw");
    else if (ends_early && has(run, "predicted_rounds") && run->workers > 1 &&
             (double)run->steps <
                 server_needed_rounds(true) * recipe_number(&r, "consistency.every"))
        warn(run, "local steps slow a new language model down in a run this short",
             "use --consistency lookahead, which communicates in every step");
}

static bool has_gradients(const tally_run *run)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(&run->net, &count);

    for (size_t i = 0; i < count; i++)
        if (layers[i].ops->flat) return false;
    return true;
}

/* With 20,000 images of MNIST, pdADMM is less accurate than backpropagation with 5,000. */
static void check_pdadmm(const tally_run *run)
{
    enum { MANY_ROWS = 5000 };

    if (!has(run, "parallel_admm") || run->source.train_count <= MANY_ROWS ||
        has(run, "tabular") || !has_gradients(run))
        return;
    warn(run, "pdADMM gains little from more than a few thousand samples",
         "use --strategy layerwise, which learns more from many samples");
}

/* p stays where its step is below half a level.  Graphs learn with fewer levels than other data. */
static void check_grid(const tally_run *run)
{
    enum { MIN_LEVELS = 256, MIN_GRAPH_LEVELS = 16 };

    if (!has(run, "fixed_grid") || !has(run, "parallel_admm")) return;
    const admm_options *o = run->trainer_options;
    const double levels = o->levels ? (double)o->levels : ldexp(1, (int)o->bits);

    if (levels < (has(run, "graph_nodes") ? MIN_GRAPH_LEVELS : MIN_LEVELS) ||
        (o->high - o->low) / (levels - 1) > (has(run, "graph_nodes") ? 0.5 : 0.25))
        run_warn(
            run,
            "pdADMM's fixed grid of %.0f levels from %.3g to %.3g is coarse, so the run may end with a worse model; use the default range with 8 bits, or --trainer.quantize change --trainer.bits 2",
            levels, o->low, o->high);
}

static void check_layerwise(const tally_run *run)
{
    enum { MANY_CLASSES = 100 };

    if (has(run, "proximal_layers") && run->source.classes > MANY_CLASSES &&
        run->steps < SHORT_RUN_STEPS)
        warn(run, "layerwise training needs more steps for this many classes",
             "train for 2000 steps or more");
}

static void check_shards(const tally_run *run)
{
    const bool is_skewed = has(run, "label_skew");

    if (has(run, "private_files") && run->holders < run->comm->size &&
        run_internals_of(run)->data_host)
        warn(run, "only the samples on the servers' hosts are evaluated",
             "use --trainer.servers all");
    if (is_skewed && run_has_batch_norm(run) && !run_shares_batch_statistics(run))
        warn(run, "each worker normalizes by the batch statistics of its own classes",
             "use layer_norm or group_norm, or all-reduce with --batch-norm sync");
    if (has(run, "sign_updates") || has(run, "aggregate"))
        warn(
            run,
            "a vote or a robust aggregate follows the majority of the shards and not of the samples",
            "use a mean, as --strategy powersgd does");
    else if (is_skewed && takes_local_steps(run))
        warn(run, "local steps drift apart on shards with different classes",
             "use fewer steps per round, or --strategy powersgd");
}

/* A sample that outweighs a whole batch makes an outlier of its gradient. */
static void check_class_weights(const tally_run *run, const tally_class_weights *w)
{
    const bool is_per_worker = !has(run, "synchronous") || has(run, "mix") ||
                               has(run, "sign_updates") || has(run, "aggregate");
    double largest = 0;

    for (size_t c = 0; c < run->source.classes; c++)
        largest = fmax(largest, w->of_class[c]);
    if (largest > (double)run->sampler.batch * (is_per_worker ? 1 : run->workers) &&
        (has(run, "clip") || has(run, "sign_updates") || has(run, "aggregate")))
        warn(
            run,
            "clipping, signs and robust aggregates reduce the weight of a class that most batches lack",
            "raise --batch-size");
}

static void check_tokens(const tally_run *run, const batch_weighting *w)
{
    const double batch = (double)run->sampler.batch * run->workers;

    if (w->token_variance * (1 / batch - 1 / (double)run->sampler.train_count) >
        max_token_variance)
        warn(
            run,
            "the mean over the tokens of a few very unequal texts favors the short ones",
            "raise --batch-size or --accumulate");
}

/* What a virtual rank sends of the table to other hosts. */
static double row_bytes(const tally_run *run)
{
    const cost_job job = {.options = run->options, .sizes = run_cost_sizes(run, 0)};
    const tally_network net = tally_network_of(run->comm);
    const row_reduce_options o = {.width = job.sizes.table.width,
                                  .votes = tally_vote_weights(&run->exchange),
                                  .compression =
                                      tally_exchange_row_compression(&run->exchange)};
    const row_counts rows = {cost_of_touched_rows(&job, 1), 0,
                             cost_of_touched_rows(&job, net.ranks), true};
    tally_transfer t = {0};

    if (row_reduce_cost(&net, &o, rows, &t)) tally_error_clear();
    return t.bytes - t.local;
}

/* What a host would send to the others in a plain all-reduce, per weight. */
static double plain_bytes(const tally_comm *c)
{
    return 2.0 * (c->nodes - 1) / c->nodes * sizeof(tally_real);
}

/* What this host sends to the others, if its ranks are alike. */
static double exchange_bytes(const tally_exchange *x)
{
    tally_bill bill = {.comm = x->comm, .layout = x->layout, .times = 1};

    for (size_t k = 0; k < x->plan_count; k++)
        x->ops->wire(x, k, x->settled, &bill);
    return (double)bill.sum[TALLY_AWAY].sent * x->comm->node_size;
}

/* No sum can replace the vectors of the ranks, so a host's bytes grow with their number. */
static void check_bytes_of_each_rank(const tally_run *run)
{
    const tally_exchange *x = &run->exchange;
    const double sent = exchange_bytes(x),
                 plain = plain_bytes(x->comm) * (double)x->layout->length;

    if (sent > MAX_BYTES_FACTOR * plain)
        run_warn(
            run,
            "this host sends %.0f kB per %s, %.0f times as much as a plain fp32 all-reduce, "
            "because this method needs the vector of each rank; use %s",
            sent / 1e3, has(run, "mix") ? "round" : "step", sent / plain,
            x->comm->node_size > 1 ? "one rank per host, with --threads"
                                   : "fewer hosts, or --aggregate median");
}

/* In one level, each rank sends its own messages to other hosts, where fp32 sends the host's sum. */
static void check_bytes(const tally_run *run)
{
    const tally_exchange *x = &run->exchange;
    const tally_comm *c = x->comm;
    const bool is_virtual = has(run, "ranks") || has(run, "virtual_ranks");
    const bool needs_each_rank = has(run, "aggregate") || has(run, "exchange.bucket") ||
                                 has(run, "per_tensor_messages") ||
                                 has(run, "per_sender_messages");

    if (x->ops && c->nodes > 1 &&
        (x->ops->codes ? needs_each_rank : has(run, "rank_order") && c->node_size > 1))
        check_bytes_of_each_rank(run);
    if (!x->ops || !two_level_applies(c->size, c->nodes) || needs_each_rank ||
        (has(run, "exchange.levels") && !is_virtual))
        return;
    const bool is_flat = (has(run, "codec") && x->ops->codes) || has(run, "zero"),
               has_rows = is_virtual && x->layout->length < run->f->layout.length &&
                          run->learner->updates_rows;
    const double weight_bytes = plain_bytes(c),
                 dense = weight_bytes * (double)x->layout->length,
                 plain =
                     has_rows ? weight_bytes * (double)run->f->layout.length : dense;
    const double sent = (is_flat ? exchange_bytes(x) : dense) +
                        (has_rows ? row_bytes(run) * c->node_size : 0);

    if (sent > 1.05 * plain)
        run_warn(
            run,
            "this host sends %.0f kB per %s, more than the %.0f kB of a plain fp32 "
            "all-reduce, because its ranks do not sum first; %s, or %s",
            sent / 1e3, has(run, "mix") ? "round" : "step", plain / 1e3,
            has(run, "zero") ? "remove --zero"
            : is_flat        ? "remove --compression"
                             : "add --model.sparse false",
            is_virtual
                ? "give up the equal bits of virtual ranks: use real ones, as --elastic does with --balance"
            : has(run, "reproducible") ? "remove --reproducible"
                                       : "add --exchange.levels 2");
}

void run_warn_of_method_limits(const tally_run *run)
{
    const batch_weighting *w = &run_internals_of(run)->weighting;

    if (!run->like) check_bytes(run);
    if (run->like || !run->f->source || run->objective) return;
    if (w->classes) check_class_weights(run, w->classes);
    if (w->texts) check_tokens(run, w);
    check_pdadmm(run);
    check_grid(run);
    if (run->comm->size < 2) return;
    check_compressor(run);
    check_local_steps(run);
    check_recipe(run);
    check_aggregate(run);
    check_language_model(run);
    check_layerwise(run);
    if (tally_sampler_is_partitioned(&run->sampler) && run->workers > 1)
        check_shards(run);
}
