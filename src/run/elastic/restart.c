/* restart.c — fits an elastic run on real ranks to the hosts of a new launch. */

#include "run/elastic/restart.h"

#include "base/scalar.h"
#include "plan/cost/prediction.h"
#include "plan/plan.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "train/trainer.h"

#include <math.h>

static const double min_gain = 1.05; /* of a step, for which further hosts stay idle */

static resumed_batch read_batch(const json_t *description)
{
    resumed_batch stored = {.is_refitted = true};

    tally_micro_batches_read(&stored, description);
    return stored;
}

static bool user_gives_balance(const tally_run *run, const json_t *description)
{
    return request_overrides(run->config, "balance") ||
           json_object_get(json_object_get(description, "flags"), "balance");
}

static bool has_choice(const tally_run *run)
{
    return run_internals_of(run)->choice.flags[0] && run->options->pipeline == 1 &&
           !run->options->groups;
}

bool restart_may_drop_hosts(const tally_run *run, const json_t *description)
{
    return has_choice(run) && run->comm->size > 1 &&
           !(run->options->balance && user_gives_balance(run, description));
}

/* The seconds per sample; infinite if those hosts cannot divide the batch. */
static double predict_sample(const auto_conditions *c, const resumed_batch *stored,
                             auto_plan plan)
{
    const uint64_t ranks = (uint64_t)auto_network_on(c, plan.hosts).ranks;
    tally_config o = *c->request->resolved;

    if (!tally_micro_batches_fit(stored, ranks, &o)) return (double)INFINITY;
    auto_predict(c, &o, &plan);
    return plan.step_seconds / plan.global_batch;
}

int restart_count_ranks(const tally_run *run, const json_t *description,
                        const auto_conditions *c)
{
    const resumed_batch stored = read_batch(description);
    const bool has_servers = tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY);
    const int servers = run->comm->size - run->workers;
    double shortest = (double)INFINITY;
    int ranks = run->comm->size;

    if (!stored.global || run->options->pipeline > 1 || run->options->groups ||
        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return ranks;
    ranks = (int)tally_min((uint64_t)ranks, stored.global + (uint64_t)servers);
    for (int hosts = c ? auto_count_hosts(c) : 0; hosts > 0; hosts--) {
        const auto_plan plan = {has_servers ? AUTO_SERVER : AUTO_EXACT, hosts,
                                .balances = hosts == auto_count_hosts(c) &&
                                            c->speeds.balanced > 0 &&
                                            !user_gives_balance(run, description)};

        if (has_servers && (hosts < 2 || auto_network_on(c, hosts).ranks <= servers))
            break;
        const double seconds = predict_sample(c, &stored, plan);

        if (!(min_gain * seconds < shortest)) continue;
        shortest = seconds;
        ranks = auto_network_on(c, hosts).ranks;
    }
    return ranks;
}

/* Balancing costs nothing on equal hosts, and divides any global batch size exactly. */
tally_status restart_set_options(tally_run *run, const json_t *description)
{
    const resumed_batch stored = read_batch(description);
    const run_internals *in = run_internals_of(run);

    if (in->job_comm || stored.has_idle_ranks) {
        TALLY_TRY(request_fit_stored_batch(run->config, &stored, run->comm->size,
                                           run->config));
        TALLY_TRY(plan_apply(run->config, &in->facts, NULL));
    }
    if (!has_choice(run) || user_gives_balance(run, description)) return TALLY_OK;
    TALLY_TRY(
        tally_run_set(run, "balance",
                      run->comm->size > 1 && run_can_balance(run) ? "true" : "false"));
    return plan_apply(run->config, &in->facts, NULL);
}
