/* traits.c — the declarations that members need not write: those of the options
 * themselves, and those that follow from the traits and callbacks of a member.
 *
 * A member that a program registers is therefore checked like a built-in one, whether or
 * not it declares anything. */

#include "plan/method/traits.h"

#include "tally/aggregate.h"
#include "tally/codec.h"
#include "tally/game.h"
#include "tally/probe.h"
#include "tally/run.h"

#include "base/declaration.h"
#include "base/option.h"
#include "optim/clip/clip.h"
#include "parallel/codec/summary.h"
#include "plan/request/settings.h"
#include "train/research/task/games/game.h"
#include "train/server/store/store.h"
#include "train/server/worker/local.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { PARTS_MOST = 16 };

typedef struct parts {
    const void *keys; /* the options of the member; NULL: any */
    const char *at[PARTS_MOST];
    size_t count;
} parts;

static void add(parts *p, bool applies, const char *text)
{
    assert(p->count < PARTS_MOST);
    if (applies && text) p->at[p->count++] = text;
}

/* ---- members ---- */

static void of_trainer(parts *p, const void *member)
{
    const tally_trainer_ops *t = member;
    bool steps = tally_trainer_has(t, TALLY_STEPS_BY_RULE);
    bool learns = tally_trainer_has(t, TALLY_LEARNS);
    bool exchanges = tally_trainer_has(t, TALLY_EXCHANGES);

    add(p, steps,
        "reads augment adversary loss compute estimator rule rate rate_scaling "
        "rate_reference schedule warmup clip batch accumulate sampling bucket census "
        "epochs global_batch");
    add(p, learns,
        "reads mix shards probe prox batch_schedule attack zero\nprovides learner");
    add(p, exchanges, "reads exchange");
    add(p, steps && !exchanges, "reads codec");
    add(p, exchanges && !learns, "reads codec aggregate");
    add(p, tally_trainer_has(t, TALLY_HAS_CONSISTENCY), "reads consistency");
    /* Stale gradients act like momentum, so that the default momentum and learning rate
     * diverge.  Whoever sets the rate or a key of the optimizer has chosen momentum. */
    add(p, tally_trainer_has(t, TALLY_LOSES_RANKS),
        "reads attack\n"
        "rejects guard: under tally launch --survive this trainer continues without "
        "lost ranks\n"
        "if !tolerates_momentum !given:rate !given:rule implies rule=sgd");
    add(p, !tally_family_has_built_in(&tally_trainer_family, t->about.name),
        "provides sgd_defaults");
    add(p, t->objective != NULL, "rejects augment");
    add(p, steps && !t->objective, "reads adapter freeze task class_weights");
}

static void of_consistency(parts *p, const void *member)
{
    const tally_consistency_ops *c = member;
    bool averages = tally_is_elastic(c);

    if (c->becomes && p->keys) c = c->becomes(p->keys);
    add(p, c->need != NULL,
        "provides tolerates_momentum gathered_pushes\n"
        "rejects balance: a step waits for equal batches; use --trainer lockstep\n"
        "rejects trainer.damp trainer.compensate: no gradient is stale");
    add(p, c->arrive == tally_store_apply && !c->local, "provides update_per_push");
    add(p, !tally_family_has_built_in(&tally_consistency_family, c->about.name),
        "provides sgd_defaults");
    add(p, averages,
        "rejects trainer.damp trainer.compensate: no gradient reaches a server\n"
        "rejects codec: workers send weights, not gradients");
    add(p, c->local != NULL,
        "provides worker_steps\n"
        "rejects false_gradients: the workers take local steps; use --consistency async");
    add(p, c->trainer != NULL,
        "rejects trainer.servers trainer.computes trainer.damp trainer.compensate trainer.record "
        "trainer.replay owned_samples: there are no servers");
    if (c->trainer) add(p, true, c->trainer->about.brings);
}

static void of_game(parts *p, const void *member)
{
    const tally_game_ops *game = member;

    add(p, tally_game_solver_is_whole(game), "provides competitive_solver");
    add(p, !game->reads, "provides no_data\nignores accumulate sampling validate");
    add(p, game->reads,
        "rejects model: each player has its own model; give --model once per player, or "
        "name the player, as in --model generator=mlp");
}

static void of_mix(parts *p, const void *member)
{
    const tally_mix_ops *mix = member;

    add(p, mix->apart, "provides local_steps\nrejects batch_schedule");
    add(p, !tally_family_has_built_in(&tally_mix_family, mix->about.name),
        "provides sgd_defaults");
    add(p, mix->rounds != NULL, "reads outer");
    add(p, mix->owners != NULL,
        "rejects balance batch_shares: each client trains on batches of its own");
    add(p, mix->apart && !mix->rounds,
        "reads codec\n"
        "rejects balance batch_shares: neighbors are not weighted by their samples\n"
        "rejects exchange corrupt_messages: ranks send "
        "weights to their neighbors and use no exchange\n"
        "rejects aggregate: ranks send weights to their neighbors and use no exchange (the robust method is --mix gossip:method=clipped)\n"
        "if !byzantine_neighbors rejects false_gradients: attacks are simulated for gossip with method=adapt or clipped");
}

static void of_attack(parts *p, const void *member)
{
    const tally_attack_ops *a = member;

    add(p, !a->delay || a->lie || a->tamper, "if !byzantine_workers needs learner");
    add(p, a->insight != TALLY_OWN,
        "needs learner: the attack reads the honest gradients of the same step");
    add(p, a->lie != NULL, "provides false_gradients");
    add(p, a->tamper != NULL,
        "provides corrupt_messages\n"
        "needs encoded_messages: the attack corrupts encoded messages");
}

static void of_estimator(parts *p, const void *member)
{
    unsigned traits = ((const tally_estimator_ops *)member)->traits;

    add(p, traits & TALLY_REMEMBERS,
        "needs learner: all ranks must take every step together\n"
        "rejects local_steps: all ranks must take every step together\n"
        "rejects sequences: the estimator needs a mean over samples, not over their tokens");
    add(p, traits & TALLY_OWNS_ROWS,
        "rejects shards: the estimator assigns samples to ranks itself");
    add(p, traits & TALLY_AGREES, "provides shared_estimate");
    add(p, traits & TALLY_TAKES_NO_SLOPE,
        "if !own_objective rejects augment adversary: the estimator evaluates the loss "
        "on unchanged samples\n"
        "rejects class_weights: the estimator evaluates the unweighted loss\n"
        "if !own_objective rejects loss.*: the estimator evaluates the plain loss");
}

static void of_exchange(parts *p, const void *member)
{
    const tally_exchange_ops *x = member;

    add(p, x->codes, "reads codec aggregate\nprovides encoded_messages");
    add(p, x->whole, "provides whole_vector_exchange");
    add(p, x->form == TALLY_BITS, "provides signs_only");
    add(p, x->keeps,
        "provides no_messages\n"
        "if several_ranks rejects false_gradients local_steps: this exchange sends "
        "nothing\n"
        "if several_ranks needs shared_estimate: each rank would keep its own gradient");
}

/* The recipe follows a compressor's error, so a registered one gets that of the built-in ones with its error
 * and size.  The limits are about the errors of QSGD with 7 levels in either norm, and of a truncated bfloat16. */
static void of_distortion(parts *p, const tally_codec_ops *ops)
{
    const bool is_built_in =
        tally_family_has_built_in(&tally_codec_family, ops->about.name);
    char spec[TALLY_SPEC_MOST];

    if (tally_spec_print(&ops->about, p->keys, spec, sizeof spec)) return;
    const codec_summary c = codec_summarize(spec);
    const bool is_low =
        tally_provides(&ops->about, p->keys, "low_distortion") ||
        ((!is_built_in || (c.is_biased && !c.is_lossless)) && c.distortion <= 0x1p-5);

    add(p, is_low, "provides low_distortion");
    add(p, !is_built_in && c.distortion <= 0x1p-14 && !ops->summable && c.bytes <= 2,
        "provides half_precision");
    /* A built-in bound is infinite where values are cut off at a given range. */
    add(p,
        isfinite(c.distortion) ? !c.is_biased && c.distortion > 4
                               : is_built_in && ops->distortion && c.bytes < 2,
        "provides high_distortion");
    add(p, !is_low && !c.is_lossless, "provides coarse_messages");
    add(p, !is_low && !c.is_lossless && c.is_biased, "provides biased_messages");
    add(p,
        !c.is_lossless && c.is_biased &&
            (c.is_sparse || tally_provides(&ops->about, p->keys, "largest_values")),
        "provides sparse_messages");
}

static void of_codec(parts *p, const void *member)
{
    const tally_codec_ops *ops = member;

    add(p, ops->summable, "provides summable_messages");
    /* A plug-in may assume that it gets the vector of one rank. */
    add(p, tally_family_has_built_in(&tally_codec_family, ops->about.name),
        "provides accepts_host_sums");
    add(p,
        tally_provides(&ops->about, NULL, "per_tensor_messages") ||
            tally_provides(&ops->about, NULL, "per_sender_messages"),
        "rejects sharded_table: the compressor needs the whole table in each message");
    if (p->keys || !ops->about.options) of_distortion(p, ops);
}

static void of_aggregate(parts *p, const void *member)
{
    add(p, ((const tally_aggregate_ops *)member)->sums != NULL,
        "provides whole_vector_aggregate");
}

static void of_prox(parts *p, const void *member)
{
    add(p, ((const tally_prox_ops *)member)->group != NULL, "provides group_prox");
}

/* A model with a learning rate for the default optimizer has one that is low enough. */
static void of_model(parts *p, const void *member)
{
    add(p, tally_implied_default(member, "momentum.rate").at != NULL,
        "provides tolerates_momentum");
    /* The keys of a published model say where its files are, and how it starts. */
    add(p, tally_provides(member, NULL, "pretrained"), "defines nothing *");
    add(p, true, "defines start init\ndefines nothing dropout survival sync path");
}

static void of_precision(parts *p, const void *member)
{
    add(p, ((const tally_precision_ops *)member)->loss_scale != NULL,
        "provides loss_scaling");
}

static bool shares_state(const tally_about *about)
{
    for (const tally_slot *s = about->slots; s && s->name; s++)
        if (s->sharing == TALLY_SHARED) return true;
    return false;
}

/* State per tensor can be copied into a shard if the optimizer computes it at its start. */
static bool is_shardable(const tally_rule_ops *rule)
{
    for (const tally_slot *s = rule->about.slots; s && s->name; s++)
        if (s->sharing != TALLY_SHARED ||
            !(s->extent == TALLY_EACH_WEIGHT ||
              (s->extent == TALLY_EACH_TENSOR && rule->start)))
            return false;
    return true;
}

/* A stage has whole tensors, but not all of them. */
static void add_stage_terms(parts *p, const tally_rule_ops *rule)
{
    add(p, rule->whole && !tally_provides(&rule->about, NULL, "layerwise_update"),
        "rejects pipeline: the optimizer needs all weights at once");
}

static void of_optimizer(parts *p, const void *member)
{
    const tally_rule_ops *rule = member;

    add_stage_terms(p, rule);
    add(p, rule->whole,
        "provides whole_vector_update\n"
        "rejects zero: its update is not elementwise, but needs whole tensors");
    add(p, rule->propose != NULL,
        "rejects zero: each rank applies it to its own whole gradient");
    add(p, !is_shardable(rule), "rejects zero: its state is not one value per weight");
    add(p, rule->place != NULL,
        "if !gradient_at_weights rejects zero: each rank needs the whole state to find "
        "the point at which the gradient is taken");
    add(p, rule->propose && shares_state(&rule->about), "provides shared_proposal");
    add(p, rule->asks,
        "provides compares_gradients\n"
        "needs learner: the optimizer evaluates each batch more than once\n"
        "rejects groups: the optimizer evaluates each batch more than once\n"
        "rejects class_weights: the optimizer compares unweighted means of the loss\n"
        "rejects estimator signs_only: the optimizer compares exact gradients");
}

static void of_outer(parts *p, const void *member)
{
    const tally_rule_ops *rule = member;

    add_stage_terms(p, rule);
    add(p, rule->whole, "provides whole_vector_outer_update");
    add(p, rule->propose != NULL, "provides outer_proposal");
    add(p, rule->asks || rule->start,
        "rejects mix: an outer optimizer gets only the result of the local steps; use "
        "--outer momentum");
}

static void of_probe(parts *p, const void *member)
{
    add(p, ((const tally_probe_ops *)member)->bends, "provides hessian_probe");
    add(p, !tally_provides(member, NULL, "game_probe"),
        "rejects players: the probe measures one loss, and a game has several (its probe is icr)");
}

static void of_clip(parts *p, const void *member)
{
    bool global = !p->keys || *(const int *)p->keys == TALLY_CLIP_AGREED;
    bool splits = tally_clip_steps_of(&(tally_clip){.ops = member}) != NULL;

    add(p, global, "provides global_clipping");
    add(p, !global, "provides local_clipping");
    add(p, global && !splits, "rejects zero: it needs the whole gradient on one rank");
    add(p, !splits,
        "rejects pipeline sharded_table: it needs the whole gradient on one rank");
}

/* ---- options ---- */

typedef struct option_terms {
    const char *name;
    tally_option_use use;
    void (*of_member)(parts *p, const void *member); /* optional */
    const char *if_changed;                          /* a declaration; optional */
    tally_option_resume resume;
} option_terms;

/* clang-format off */
#define METHOD(parts) .resume = {TALLY_DEFINES_METHOD, .state = (parts)}
#define SHAPES(parts) .resume = {.state = (parts)}
#define PROBLEM .resume = {TALLY_DEFINES_PROBLEM}
#define PROBLEM_WITH_KEYS .resume = {TALLY_DEFINES_PROBLEM, TALLY_DEFINES_PROBLEM}
#define UNEQUAL_BATCHES \
    "rejects task own_objective: only supervised training of --model has unequal batches\n" \
    "rejects owned_samples: the samples of fast ranks would count more than the others\n" \
    "rejects aggregate: robust aggregation compares gradients of equal batches\n" \
    "rejects estimator: the estimator assumes equal batches\n" \
    "if !local_steps !batches_on_demand rejects local_clipping: one bound does not suit unequal batches\n"

static const option_terms terms[] = {
    {"trainer",        TALLY_ALWAYS_READ,  of_trainer, METHOD("trainer")},
    {"task",           TALLY_UNREAD_FAILS, PROBLEM},
    {"game",           TALLY_UNREAD_FAILS, of_game, PROBLEM},
    {"environment",    TALLY_UNREAD_FAILS, PROBLEM},
    {"consistency",    TALLY_UNREAD_FAILS, of_consistency, METHOD(NULL)},
    {"mix",            TALLY_UNREAD_FAILS, of_mix, METHOD("mix own outer")},
    {"outer",          TALLY_UNREAD_FAILS, of_outer, METHOD("outer")},
    {"groups",         TALLY_UNREAD_FAILS, NULL,
     "rejects false_gradients corrupt_messages: these attacks are made by ranks, not by groups", SHAPES("mix own exchange rule")},
    {"zero",           TALLY_UNREAD_FAILS, NULL,
     "needs synchronous\n"
     "rejects local_steps: each rank has its own optimizer state\n"
     "rejects codec aggregate: the gradient is summed by reduce-scatter, in full precision\n"
     "if !used_rows rejects exchange: the gradient is summed by reduce-scatter, in full precision"},
    {"pipeline",       TALLY_UNREAD_FAILS, NULL,
     "rejects task own_objective: only supervised training of --model is split into stages\n"
     "rejects estimator adversary probe: it needs the whole model on one rank\n"
     "rejects attack: attacks are made by ranks that hold the whole model\n"
     "rejects loss_scaling: stages do not agree on a loss scale; use --precision bf16"},
    {"pipeline_compression", TALLY_ALWAYS_READ, NULL,
     "if !pipeline rejects pipeline_compression: it compresses what the stages of a pipeline send each other, and needs --pipeline"},
    {"balance",        TALLY_UNREAD_FAILS, NULL, UNEQUAL_BATCHES
     "rejects ranks guard: virtual ranks have no speed of their own"},
    {"batch_shares",   TALLY_UNREAD_FAILS, NULL, UNEQUAL_BATCHES},
    {"pipeline_shares", TALLY_UNREAD_FAILS},
    {"shards",         TALLY_UNREAD_FAILS, NULL, "if owned_samples rejects batch_schedule"},
    {"attack",         TALLY_UNREAD_FAILS, of_attack, METHOD("attack")},
    {"estimator",      TALLY_UNREAD_FAILS, of_estimator, METHOD("estimator")},
    {"exchange",       TALLY_UNREAD_FAILS, of_exchange, METHOD("exchange aggregate plugin")},
    {"codec",          TALLY_UNREAD_FAILS, of_codec, "implies exchange=gather",
     METHOD("exchange plugin")},
    {"aggregate",      TALLY_UNREAD_FAILS, of_aggregate, "implies exchange=gather",
     METHOD("aggregate plugin")},
    {"data",           TALLY_ALWAYS_READ,  NULL, "rejects no_data: this run uses no data set",
     PROBLEM_WITH_KEYS},
    {"model",          TALLY_ALWAYS_READ,  of_model, "rejects no_data: this run trains no model",
     PROBLEM_WITH_KEYS},
    {"penalty",        TALLY_ALWAYS_READ,  NULL, "rejects no_data: this run trains no model"},
    {"augment",        TALLY_UNREAD_FAILS, NULL,
     "rejects own_objective: augmentation changes the input of --model"},
    {"adapter",        TALLY_UNREAD_FAILS, NULL, "defines nothing init dropout", PROBLEM_WITH_KEYS},
    {"freeze",         TALLY_UNREAD_FAILS, NULL,
     "rejects own_objective: only tensors of --model can be frozen", PROBLEM},
    {"adversary",      TALLY_UNREAD_FAILS},
    {"loss",           TALLY_UNREAD_FAILS, PROBLEM},
    {"class_weights",  TALLY_UNREAD_FAILS, NULL,
     "needs weighted_classes: only cross-entropy has class weights\n"
     "rejects task own_objective: only supervised training of --model has class weights\n"
     "rejects estimator: the estimator assumes that all samples have the same weight"},
    {"early_stop",     TALLY_ALWAYS_READ,  NULL, "implies validate=auto"},
    {"compute",        TALLY_UNREAD_FAILS, of_precision},
    {"recompute",      TALLY_UNREAD_FAILS, NULL,
     "rejects own_objective: it changes the backward pass of --model"},
    {"prox",           TALLY_UNREAD_FAILS, of_prox},
    {"probe",          TALLY_UNREAD_FAILS, of_probe, SHAPES("probe")},
    {"batch_schedule", TALLY_UNREAD_FAILS, SHAPES("trainer")},
    {"rule",           TALLY_UNREAD_WARNS, of_optimizer, METHOD("rule")},
    {"rate",           TALLY_UNREAD_WARNS},
    {"rate_scaling",   TALLY_UNREAD_WARNS, NULL,
     "rejects no_data: there is no batch size to scale the learning rate by"},
    {"rate_reference", TALLY_UNREAD_WARNS},
    {"schedule",       TALLY_UNREAD_WARNS},
    {"warmup",         TALLY_UNREAD_WARNS},
    {"clip",           TALLY_UNREAD_WARNS, of_clip},
    {"batch",          TALLY_UNREAD_WARNS},
    {"global_batch",   TALLY_UNREAD_WARNS},
    {"accumulate",     TALLY_UNREAD_WARNS},
    {"sampling",       TALLY_UNREAD_WARNS},
    {"epochs",         TALLY_UNREAD_WARNS},
    {"bucket",         TALLY_UNREAD_WARNS},
    {"census",         TALLY_UNREAD_WARNS},
    {NULL,             TALLY_ALWAYS_READ},
};

/* clang-format on */

static const option_terms *terms_of(const char *option)
{
    const option_terms *t = terms;

    while (t->name && strcmp(t->name, option) != 0)
        t++;
    return t;
}

tally_option_use tally_option_use_of(const char *option)
{
    return terms_of(option)->use;
}

tally_option_resume tally_option_resume_of(const char *option)
{
    return terms_of(option)->resume;
}

bool tally_option_has_terms(const char *option)
{
    const option_terms *t = terms_of(option);

    return t->use != TALLY_ALWAYS_READ || t->if_changed;
}

/* Whether the option takes its members from the family of another option, as --outer does
 * from the optimizers.  What they declare is about that other option. */
static bool borrows(const char *option)
{
    return strcmp(option, "outer") == 0 || strcmp(option, "batch_schedule") == 0 ||
           strcmp(option, "pipeline_compression") == 0;
}

tally_status tally_traits_declare(const char *option, bool changed,
                                  const tally_about *member, const void *keys,
                                  char **declaration)
{
    const option_terms *t = terms_of(option);
    parts p = {keys};
    size_t used = 0;

    if (member) add(&p, !borrows(option), member->brings);
    if (member && t->of_member) t->of_member(&p, member);
    add(&p, changed, t->if_changed);
    for (size_t i = 0; i < p.count; i++)
        used += strlen(p.at[i]) + 1;
    char *text = *declaration = malloc(used + 1);
    if (!text) return TALLY_FAIL(MEMORY, "out of memory for the options of a run");
    for (size_t i = 0; i < p.count; i++) {
        text = stpcpy(text, p.at[i]);
        *text++ = '\n';
    }
    *text = '\0';
    return TALLY_OK;
}
