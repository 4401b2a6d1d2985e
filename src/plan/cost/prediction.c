/* prediction.c — the time of a whole run with one method, batch size and number of hosts.
 *
 *     time = planned steps x the method's factor x seconds of a step + evaluation
 *
 * The steps are those of plan/recipe, the factor that of methods.c, and the seconds of train/common/cost.h. */

#include "plan/cost/prediction.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/spec/pairs.h"
#include "comm/nodes.h"
#include "comm/subset.h"
#include "parallel/buckets/owner_exchange.h"
#include "parallel/exchange/levels.h"
#include "plan/exchange/buckets.h"
#include "plan/exchange/rows.h"
#include "plan/method/micro_batches.h"
#include "plan/recipe/recipe_constants.h"
#include "train/common/learner/work_distribution.h"
#include "train/server/server.h"

#include <math.h>
#include <stdlib.h>

/* Latencies that a run waits for outside its steps: at its start and end, and in an evaluation. */
enum { START_HOPS = 20, END_HOPS = 25, EVALUATION_HOPS = 4 };

enum { FINAL_AVERAGES = 2 };

static double global_batch(const auto_conditions *c, const tally_config *o,
                           int replicas)
{
    return o->accumulate ? (double)(o->batch * o->accumulate) * replicas
                         : c->timings.load.rows;
}

static double steps_per_epoch(const auto_conditions *c, const tally_config *o,
                              int replicas)
{
    return fmax(ceil(c->timings.load.rows / global_batch(c, o, replicas)), 1);
}

double auto_count_steps(const auto_conditions *c, const tally_config *o, int replicas)
{
    if (!c->facts) return c->steps;
    return o->steps ? (double)o->steps
                    : (double)o->epochs * steps_per_epoch(c, o, replicas);
}

/* A given length would keep validation from choosing one. */
bool auto_may_extend(const auto_conditions *c, const auto_plan *plan)
{
    return !auto_has_fixed_length(c) && !plan->has_epoch_limit;
}

static double latency(const tally_network *net)
{
    return net->ranks > 1 ? tally_network_slowest(net).alpha : 0;
}

double auto_evaluation_seconds(const workload *w, const tally_network *net,
                               double epochs)
{
    const double count = w->epoch_rows > 0 ? ceil(epochs) : 0;

    return w->per_evaluated * (w->test_rows + count * w->epoch_rows) / net->ranks +
           (count * EVALUATION_HOPS + END_HOPS) * latency(net);
}

static bool has_unequal_shares(const auto_conditions *c, const auto_plan *plan)
{
    return plan->balances || (plan->hosts == auto_count_hosts(c) &&
                              c->speeds.given > 0 && !auto_has_servers(plan->method));
}

double auto_relative_time(const auto_conditions *c, const auto_plan *plan)
{
    const int ranks = auto_network_on(c, plan->hosts).ranks;
    const int servers = plan->servers > 0 ? plan->servers : 0;
    double slowest = 0, speed = 0;

    if (has_unequal_shares(c, plan))
        return plan->balances ? c->speeds.balanced : c->speeds.given;
    if (!c->times || !c->comm) return 1;
    for (int r = servers; r < c->comm->size; r++) {
        if (!subset_contains(c->comm, ranks, r)) continue;
        slowest = fmax(slowest, c->times[r]);
        speed += 1 / c->times[r];
    }
    return auto_has_servers(plan->method) && !c->has_own_shards
               ? (ranks - servers) / speed
               : slowest;
}

/* The expected maximum grows with about the logarithm of the ranks, and a round averages over its steps. */
static double waiting_factor(const auto_conditions *c, const auto_plan *plan, int ranks)
{
    if (ranks == 1 || auto_has_servers(plan->method)) return 1;
    return 1 + c->speeds.waiting * log(ranks) / log(c->job.network.ranks) /
                   sqrt(fmax((double)plan->rounds.every, 1));
}

/* The seconds for which so many values from or to each other rank occupy an owner's link. */
static double owner_link_seconds(const tally_network *net, const char *codec,
                                 double values)
{
    double bytes = 0;

    if (values >= 1 && exchange_message_bytes(codec, (size_t)values, &bytes))
        tally_error_clear();
    return tally_hop_of(net, 1, net->ranks, net->ranks - 1, bytes).busy;
}

/* The exchange's cost assumes equal shards, but the busiest link may carry the largest matrix.  The
 * backward pass overlaps with the arrival of the matrices, but not with that of the first. */
static double owner_imbalance_seconds(const workload *w, const cost_job *job)
{
    const char *codec = job->options->codec;
    tally_network net = job->network;

    if (exchange_wants_two_levels(job->options->exchange) &&
        two_level_applies(net.ranks, net.nodes))
        net.ranks = net.nodes;
    const double excess =
        w->max_matrix_weights - (double)job->sizes.weights / net.ranks;

    return fmax(
               owner_link_seconds(&net, codec, excess) - job->compute / 2,
               owner_link_seconds(&net, codec, fmin(w->first_matrix_weights, excess))) +
           owner_link_seconds(&net, OWNER_UPDATE_CODEC, excess);
}

/* The ranks divide the matrices.  Without owners each host computes all, if sending takes longer. */
static double orthogonalization_seconds(const workload *w, double flop,
                                        const cost_job *job)
{
    const tally_network *net = &job->network;
    const double flops = fmax(w->matrix_flops / net->ranks, w->max_matrix_flops);

    if (owner_exchange_is_selected(job->options->exchange))
        return flops * flop + owner_imbalance_seconds(w, job);
    const gather_seconds gather =
        work_distribution_seconds(net, w->matrix_weights, w->max_matrix_weights);
    const int sharers = net->nodes > 1 ? tally_ranks_per_node(net) : 1;
    const double replicated = fmax(w->matrix_flops / sharers, w->max_matrix_flops);

    return gather.within_host +
           fmin(replicated * flop, flops * flop + gather.between_hosts);
}

double auto_orthogonalization_seconds(const workload *w, double flop,
                                      const cost_job *job, bool is_local)
{
    const char *rule = job->options->rule;

    if (!tally_spec_provides(&tally_rule_family, rule, "orthogonal_updates")) return 0;
    is_local |= !tally_config_is_default("mix", job->options->mix);
    return is_local || tally_substring_is(tally_spec_value(NULL, rule, "signs"), "true")
               ? w->matrix_flops * flop
               : orthogonalization_seconds(w, flop, job);
}

tally_status plan_step_cost(cost_job job, step_cost *cost)
{
    enum { DENSE_UPDATE_PASSES = 4 }; /* the gradient, the weights and two moments */

    const cost_table *t = &job.sizes.table;

    job.sends_rows = plan_sends_rows(job.options, t, &job.network);
    const size_t vector =
        (job.sizes.weights - (job.sends_rows ? t->rows * t->width : 0)) *
        sizeof(tally_real);
    size_t bucket;

    TALLY_TRY(plan_bucket_bytes(job.options, true, &bucket));
    job.buckets = bucket && vector ? tally_divide_up(vector, bucket) : 1;
    TALLY_TRY(train_cost(&job, cost));
    if (t->is_timed_by_rows && !job.sends_rows &&
        !tally_spec_provides(&tally_trainer_family, job.options->trainer,
                             "sharded_table"))
        cost->work += DENSE_UPDATE_PASSES * job.pass;
    return TALLY_OK;
}

/* Infinite for options without a cost. */
static double step_seconds(cost_job job)
{
    step_cost cost;

    if (job.network.ranks == 1) return job.compute;
    if (!plan_step_cost(job, &cost)) return step_cost_seconds(&cost);
    tally_error_clear();
    return (double)INFINITY;
}

cost_job auto_cost_job(const auto_conditions *c, const tally_config *o, size_t method,
                       tally_network network)
{
    cost_job job = c->job;

    job.options = o;
    job.network = network;
    job.sizes = c->timings.load.sizes;
    job.pass = c->timings.pass;
    job.work = c->timings.work[method];
    job.serve = c->timings.serve[method];
    job.update = c->timings.update;
    return job;
}

/* The timings are those of the slowest rank, which may be idle.  A push waits for the slowest server. */
static void scale_server_job(const auto_conditions *c, const auto_plan *plan,
                             double worker_time, cost_job *job)
{
    const int hosts = server_count_hosts(&job->network);
    double server_time =
        plan->servers == CANDIDATE_ALL_SERVE ? worker_time : c->times[0];

    for (int s = 1; s < plan->servers; s++) {
        const int rank =
            hosts > 1 ? tally_nodes_rank(c->comm->topology, s % hosts, 0) : s;

        server_time = fmax(server_time, c->times[rank]);
    }
    job->first_rank_speed = worker_time / c->times[0];
    job->work *= worker_time;
    job->serve *= server_time;
    job->pass *= server_time;
}

/* The slowest replica that takes part sets the time of the compression and the update.  A smaller share
 * of the batch does not shorten them.  The workload's update may include delays, and the timed one all
 * rows of a table, so the shorter of them counts. */
static void scale_synchronous_job(const auto_conditions *c, const auto_plan *plan,
                                  cost_job *job)
{
    const workload *slowest = &c->timings.load;
    const double time = auto_relative_time(c, plan);

    if (has_unequal_shares(c, plan)) {
        job->compute += (1 - time) *
                        (slowest->per_batch + fmin(slowest->update, c->timings.update));
        job->update = c->timings.update;
        return;
    }
    job->work *= fmax(time, 1 - c->speeds.max_saving);
    job->pass *= fmax(time, 1 - c->speeds.max_saving);
}

void auto_predict(const auto_conditions *c, const tally_config *o, auto_plan *plan)
{
    const auto_method *method = &auto_methods[plan->method];
    const tally_network net = auto_network_on(c, plan->hosts);
    const int workers =
        (int)tally_count_workers(o->trainer, o->consistency, (uint64_t)net.ranks);
    const bool has_servers = auto_has_servers(plan->method);
    const double time =
        auto_relative_time(c, plan) * waiting_factor(c, plan, net.ranks);
    const double planned = auto_count_steps(c, o, workers);
    const double per_epoch = steps_per_epoch(c, o, workers);
    const char *servers = tally_spec_value(NULL, o->trainer, "servers").at;
    workload w = c->timings.load;
    cost_job job = auto_cost_job(c, o, plan->method, net);

    workload_scale(&w, time);
    plan->micro_batch = (double)o->batch;
    plan->workers = workers;
    plan->clients =
        !servers ? 0
                 : workers / fmax(*servers == 'a' ? workers : strtod(servers, NULL), 1);
    plan->global_batch = global_batch(c, o, workers);
    /* The last batch of an epoch may be smaller. */
    const double filled = w.rows > 0 ? w.rows / per_epoch / plan->global_batch : 1;

    job.compute = workload_step(&w, filled * plan->micro_batch,
                                plan->global_batch / workers / plan->micro_batch);
    job.update *= time;
    if (!has_servers) scale_synchronous_job(c, plan, &job);
    if (has_servers && c->times && c->comm) scale_server_job(c, plan, time, &job);
    plan->compute = job.compute;
    plan->step_seconds = step_seconds(job);
    plan->step_seconds += auto_orthogonalization_seconds(
        &w, (has_unequal_shares(c, plan) ? 1 : time) * c->timings.flop, &job,
        method->is_local);
    if (isinf(plan->step_seconds)) return;
    plan->step_factor = auto_step_factor(method, workers, plan->rounds, planned);
    /* Coarse messages delay the start from random weights by about the steps of the shortest run. */
    if (method->is_coarse && !c->is_fine_tuning && auto_may_extend(c, plan))
        plan->step_factor = fmax(plan->step_factor, 2 * MIN_RUN_STEPS / planned);
    plan->extends = plan->step_factor > 1 && auto_may_extend(c, plan) && !has_servers;
    plan->steps = plan->extends ? ceil(planned * plan->step_factor) : planned;
    /* Local steps on a server take whole epochs more, which a resume can extend. */
    if (has_servers && method->is_local && auto_may_extend(c, plan)) {
        plan->epochs = (uint64_t)rint((double)o->epochs * plan->step_factor);
        plan->steps = (double)plan->epochs * per_epoch;
    }
    /* Local weights are averaged for each evaluation, and a few times at the end. */
    const double averages =
        method->is_local && !has_servers
            ? FINAL_AVERAGES + (w.epoch_rows > 0 ? plan->steps / per_epoch : 0)
            : 0;
    /* A server's first replies are not compressed, and the first turns of local steps are short. */
    const double every = fmax((double)plan->rounds.every, 1);
    const double first_reply =
        net.nodes > 1 ? tally_network_slowest(&net).beta * sizeof(tally_real) : 0;
    /* A server that also computes reaches its own worker through memory. */
    const double remote = workers == net.ranks ? 1 - 1.0 / workers : 1;
    const double start =
        remote * plan->clients * (double)w.sizes.weights * first_reply +
        has_servers * log2(every) * every * (plan->step_seconds - plan->compute);
    const double rest = start + averages * cost_of_vector_sum(&job).seconds +
                        auto_evaluation_seconds(&w, &net, plan->steps / per_epoch) +
                        w.features / net.ranks + START_HOPS * latency(&net);

    plan->seconds = plan->steps * plan->step_seconds + rest;
    plan->cost = fmax(planned * plan->step_factor, plan->epochs ? plan->steps : 0) *
                     plan->step_seconds +
                 rest;
}
