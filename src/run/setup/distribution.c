/* distribution.c — opens what distributes a run over ranks. */

#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/nodes.h"
#include "comm/two_level.h"
#include "optim/clip/clip.h"
#include "optim/optimizer/muon.h"
#include "optim/optimizer/rule.h"
#include "optim/penalty/penalty.h"
#include "parallel/attack/attack.h"
#include "parallel/buckets/owner_exchange.h"
#include "parallel/buckets/sharded_exchange.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/partition/shards.h"
#include "run/balance/balance.h"
#include "run/internals.h"
#include "run/rows/exchange.h"
#include "run/rows/sharded_table.h"
#include "run/setup/setup.h"
#include "run/setup/sparse.h"
#include "run/setup/stages.h"
#include "train/common/learner/learner.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <stdlib.h>

/* ---- the trainer ---- */

/* The attack is opened this early because it may change the labels of the data.  It names
 * ranks of the job, of which the run may have only some. */
tally_status run_open_trainer(tally_run *run)
{
    const tally_config *o = run->options;
    tally_comm *job = run_internals_of(run)->job_comm;
    const tally_about *trainer;

    TALLY_TRY(tally_attack_open(&run->attack, o->attack, job ? job : run->comm));
    run->attack.comm = run->comm;
    TALLY_TRY(tally_family_open(&tally_trainer_family, o->trainer, &trainer,
                                &run->trainer_options));
    run->trainer = (const tally_trainer_ops *)(const void *)trainer;
    TALLY_TRY(tally_family_open(&tally_consistency_family, o->consistency,
                                &run->consistency, &run->consistency_options));
    run->holders = run->comm->size;
    run->workers = run->comm->size / (int)o->pipeline;
    return run->trainer->roles ? run->trainer->roles(run) : TALLY_OK;
}

void run_close_trainer(tally_run *run)
{
    if (run->result.tale) free(run->result.tale->worker);
    free(run->result.tale);
    if (run->trainer && run->trainer->close) run->trainer->close(run);
    tally_state_close(&run->trainer_state);
    if (run->trainer) tally_options_close(&run->trainer->about, run->trainer_options);
    if (run->consistency)
        tally_options_close(run->consistency, run->consistency_options);
    tally_attack_close(&run->attack);
    run->trainer = NULL;
    run->consistency = NULL;
}

/* Groups of local SGD and stages of layers follow the hosts, unless the bits must not depend on them.
 * The stages of --pipeline go by rank numbers, and so do their groups. */
tally_status run_order_ranks(tally_run *run)
{
    const tally_config *o = run->options;
    const bool has_groups = o->groups && o->pipeline == 1 && !o->reproducible;

    if (run->like || tally_provides(&run->comm->ops->about, NULL, "virtual_ranks") ||
        !(has_groups || run_trainer_cuts_layers(run)))
        return TALLY_OK;
    TALLY_TRY(tally_comm_explore(run->comm));
    run->learner->rank_order = run->comm->topology;
    return TALLY_OK;
}

/* ---- communication ---- */

static tally_status open_shards(tally_run *run)
{
    uint64_t owners;

    if (tally_sampler_order(&run->sampler)) return TALLY_OK;
    TALLY_TRY(tally_mix_owners(run->options->mix, &owners));
    if (tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY))
        return tally_shards_open_for_workers(run->options->shards, run->comm,
                                             run->f->source, &run->sampler);
    return tally_shards_open(run->options->shards, owners,
                             run_replicas_of(run, run->comm), run->f->source,
                             &run->sampler);
}

/* Neighboring ranks form a group that steps synchronously.  Ranks with the same index in
 * their groups average across them. */
static tally_status open_groups(const tally_run *run, tally_comm **group,
                                tally_comm **across)
{
    unsigned long long groups = run->options->groups;
    tally_comm *c = run_replicas_of(run, run->comm);

    if (!groups) return TALLY_OK;
    const int each = c->size / (int)groups,
              position = tally_nodes_position(run->learner->rank_order, c->rank);

    TALLY_TRY(tally_comm_split(c, position / each, position, group));
    return tally_comm_split(c, position % each, position, across);
}

static tally_status open_mix(tally_run *run)
{
    const tally_config *o = run->options;
    tally_comm *group = NULL, *across = NULL;
    tally_status status = open_groups(run, &group, &across);
    const tally_mix_terms terms = {.comm = across ? across
                                                  : run_replicas_of(run, run->comm),
                                   .layout = &run->f->layout,
                                   .learner = run->learner,
                                   .exchange = &run->exchange,
                                   .outer = o->outer,
                                   .seed = o->seed,
                                   .steps = run->steps,
                                   .sampler = run->f->source ? &run->sampler : NULL};

    if (!status) status = tally_mix_open_in(&run->mix, o->mix, &terms);
    run->mix.group = group;
    run->mix.across = across;
    return status;
}

static void tamper(void *context, uint64_t step, void *bytes, size_t size)
{
    tally_attack *a = context;

    a->ops->tamper(a, step, bytes, size);
}

/* Whether the result of the exchange goes into the weights bucket by bucket, and nowhere
 * else. */
static bool applies_in_place(const tally_run *run)
{
    bool clips = run->clip.ops && tally_clip_scope_of(&run->clip) == TALLY_CLIP_AGREED;

    return tally_trainer_has(run->trainer, TALLY_LEARNS) && !run->rule.ops->whole &&
           !run->learner->updates_rows && !run->attack.ops && !clips &&
           !tally_mix_apart(&run->mix);
}

static tally_status open_sharded_exchange(tally_run *run)
{
    run->exchange = (tally_exchange){.comm = run->mix.comm,
                                     .layout = &run->f->layout,
                                     .plan = run->plan,
                                     .plan_count = run->plan_count};
    return sharded_exchange_open(&run->exchange,
                                 exchange_wants_two_levels(run->options->exchange));
}

static tally_status open_owner_exchange(tally_run *run)
{
    const muon_matrices *m = muon_delegate_matrices(&run->rule);

    run->exchange.comm = run->mix.comm;
    run->exchange.layout = &run->f->layout;
    run->exchange.seed = run->options->seed;
    return owner_exchange_open(&run->exchange, run->options->exchange,
                               (owner_work){m->count, m->spans, m->update, &run->rule});
}

/* The ranks of a group have the same update, so each would send a copy of it between hosts.  In two
 * levels all ranks share one exchange instead, provided that no group spans hosts: its ranks need
 * the same residual. */
static tally_status find_exchange_comm(const tally_run *run, tally_comm **c)
{
    tally_comm *all = run_replicas_of(run, run->comm);
    const tally_nodes *order = run->learner->rank_order;
    two_level levels;

    *c = run->mix.comm;
    if (!run->mix.group) return TALLY_OK;
    TALLY_TRY(two_level_open(&levels, all,
                             exchange_wants_two_levels(run->options->exchange)));
    bool is_shared = !two_level_is_flat(&levels);

    two_level_close(&levels);
    for (int p = 0; is_shared && p < all->size; p++)
        is_shared =
            all->topology->node[tally_nodes_rank_at(order, p)] ==
            all->topology
                ->node[tally_nodes_rank_at(order, p - p % run->mix.group->size)];
    if (is_shared) *c = all;
    return TALLY_OK;
}

static tally_status open_exchange(tally_run *run)
{
    const tally_config *o = run->options;
    tally_exchange *x = &run->exchange;
    tally_attack *a = &run->attack;
    tally_comm *c;

    *x = (tally_exchange){.codec = o->codec,
                          .aggregate = o->aggregate,
                          .plan = run->plan,
                          .plan_count = run->plan_count,
                          .for_first = run->learner->sharing_comm != NULL,
                          .tamper = a->ops && a->ops->tamper && a->lies ? tamper : NULL,
                          .tamper_context = a};
    TALLY_TRY(open_mix(run)); /* which may read x->codec and replace x->plan */
    if (o->zero && run->mix.comm->size > 1) return open_sharded_exchange(run);
    if (owner_exchange_is_selected(o->exchange)) return open_owner_exchange(run);
    x->in_place = applies_in_place(run);
    TALLY_TRY(find_exchange_comm(run, &c));
    TALLY_TRY(tally_exchange_open(x, o->exchange, c, run_exchanged_layout(run), x->plan,
                                  x->plan_count, o->seed));
    if (tally_mix_apart(&run->mix)) TALLY_TRY(exchange_share_residuals(x));
    if (run->learner->updates_rows)
        TALLY_TRY(tally_exchange_keep_table_state(x, &run->f->layout));
    run->estimator.agrees = x->ops->keeps;
    if (x->ops->keeps && run->penalty.ops) tally_penalise_whole(&run->penalised);
    return run_send_used_tokens(run);
}

/* The optimizer borrows the slots of the old mix until the new one is open. */
tally_status run_regroup(tally_run *run, const int *group_of_rank)
{
    tally_nodes *order;

    TALLY_TRY(tally_nodes_open(&order, group_of_rank, run->comm->size));
    [[maybe_unused]] TALLY_SCOPED tally_slot *slots = run->mix.slots;

    run->mix.slots = NULL;
    tally_exchange_close(&run->exchange);
    tally_mix_close(&run->mix);
    run->learner->rank_order = order;
    const tally_status status = open_exchange(run);

    run->learner->rank_order = NULL;
    tally_nodes_close(order);
    return status;
}

tally_status run_reopen_method(tally_run *run)
{
    tally_exchange_close(&run->exchange);
    tally_rule_close(&run->rule); /* before the mix, whose slots it borrows */
    tally_mix_close(&run->mix);
    TALLY_TRY(tally_rule_open(&run->rule, run->options->rule, &run->f->layout));
    TALLY_TRY(tally_rule_start(&run->rule, run->w));
    return open_exchange(run);
}

static tally_status shard_optimizer(tally_run *run)
{
    char spec[TALLY_SPEC_MOST];

    TALLY_TRY(run_optimizer_spec(run, spec));
    return tally_learner_shard(run->learner, &run->exchange, spec);
}

tally_status run_open_holders(tally_run *run)
{
    tally_comm *c = run->comm;
    bool holds = c->rank < run->holders;

    run->crew = c;
    if (run->holders == c->size) return TALLY_OK;
    TALLY_TRY(tally_comm_split(c, holds ? 0 : 1, c->rank, &run->crew));
    if (holds) return tally_job_ranks_inherit(run->crew, c, NULL);
    tally_comm_close(run->crew);
    run->crew = NULL;
    return TALLY_OK;
}

tally_status run_open_communication(tally_run *run)
{
    tally_status status = TALLY_OK;

    TALLY_TRY(run_connect_stage(run));
    if (tally_trainer_has(run->trainer, TALLY_LEARNS) || run_has_sharded_table(run) ||
        tally_trainer_has(run->trainer, TALLY_HAS_CONSISTENCY))
        TALLY_TRY(open_shards(run));
    if (!tally_trainer_has(run->trainer, TALLY_LOSES_RANKS))
        status = open_exchange(run);
    if (!status && run->options->zero) status = shard_optimizer(run);
    if (!status)
        status =
            tally_attack_prepare(&run->attack, &run->f->layout, run->options->seed);
    TALLY_TRY(tally_agree(run->comm, status));
    return tally_agree(run->comm, run_open_holders(run));
}

void run_close_communication(tally_run *run)
{
    tally_exchange_close(&run->exchange);
    tally_ledger_close(&run->result.ledger);
    tally_mix_close(&run->mix);
    tally_shards_close(run->sampler.shards);
    if (run->crew != run->comm) tally_comm_close(run->crew);
}
