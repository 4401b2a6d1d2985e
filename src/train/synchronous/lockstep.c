/* lockstep.c — the default trainer: all ranks count the same steps.
 *
 * They synchronize gradients in every step (synchronous.c), unless the mix has them take
 * local steps and average weights (train/other/local/local.c). */

#include "train/synchronous/lockstep.h"

#include "base/scalar.h"
#include "parallel/exchange/levels.h"
#include "train/common/cost.h"
#include "train/other/local/local.h"
#include "train/other/local/mix.h"
#include "train/synchronous/synchronous.h"

static const tally_option options[] = {
    TALLY_OPTION(REAL, train_speed, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with --comm sim"),
    TALLY_OPTION(REAL, train_speed, nap, "0", "[0, 3600]",
                 "seconds of sleep in each gradient, to emulate compute time"),
    TALLY_END,
};

static tally_status train_at(tally_run *run, train_speed speed)
{
    return tally_mix_apart(&run->mix) ? local_train(run, speed)
                                      : synchronous_train(run, speed);
}

tally_status lockstep_train_with_defaults(tally_run *run)
{
    return train_at(run, (train_speed){.flops = 1e11});
}

static tally_status train(tally_run *run)
{
    return train_at(run, *(const train_speed *)run->trainer_options);
}

/* With --groups, the ranks of a group sum their gradients in each local step, and each
 * mixes with one rank of every other group. */
tally_status lockstep_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    const uint64_t groups = job->options->groups;
    cost_job group = *job, across = *job;

    (void)chosen;
    if (groups > (uint64_t)job->network.ranks)
        return TALLY_FAIL(OPTION, "--groups %llu needs at least as many ranks, not %d",
                          (unsigned long long)groups, job->network.ranks);
    if (groups == 0) return cost_of_mix(job, cost);
    across.network.ranks = (int)groups;
    across.network.nodes = (int)tally_min((size_t)job->network.nodes, groups);
    across.network.sites = (int)tally_min((size_t)job->network.sites, groups);
    across.network.link[TALLY_BETWEEN_NODES] =
        tally_link_shared_at(&job->network, tally_ranks_per_node(&job->network));
    across.network.link[TALLY_BETWEEN_NODES].beta /=
        tally_ranks_per_node(&across.network);
    /* In two levels, groups that lie within hosts share one exchange of all ranks.  Gossip has no exchange. */
    const bool is_shared =
        !tally_spec_provides(&tally_mix_family, job->options->mix, "averaged_rounds") ||
        (exchange_wants_two_levels(job->options->exchange) &&
         groups % (uint64_t)job->network.nodes == 0);

    TALLY_TRY(cost_of_mix(is_shared ? job : &across, cost));
    group.network = tally_network_block(&job->network, (int)groups);
    cost->exchange = tally_transfer_add(cost->exchange, cost_of_vector_sum(&group));
    return TALLY_OK;
}

const tally_trainer_ops tally_trainer_lockstep = {
    .about =
        {.name = "lockstep",
                .brief = "synchronous data parallelism, or local steps with --mix",
                .paper = "",
                .options = options,
                .options_size = sizeof(train_speed),
                .brings =
             "provides synchronous\nreads pipeline balance batch_shares pipeline_shares"},
    .traits = TALLY_EXCHANGES | TALLY_STEPS_BY_RULE | TALLY_LEARNS,
    .open = train_loop_open_state,
    .train = train,
};
