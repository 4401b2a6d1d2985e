/* validation.c — options that do not go together: a choice that nobody would read is a mistake,
 * and is told with what would read it. */

#include "run/config/validation.h"

#include "comm/recovery/snapshots.h"
#include "run/config/config.h"
#include "run/config/precedence.h"
#include "train/local/mix.h"
#include "train/trainer.h"

#include <stdio.h>
#include <string.h>

static tally_status refuse(const char *option, const char *spec, const char *reader,
                           const char *instead)
{
    if (tally_config_is_default(option, spec)) return TALLY_OK;
    char flag[32];

    snprintf(flag, sizeof flag, "%s", tally_settings_flag(option));
    for (char *p = flag; *p; p++)
        if (*p == '_') *p = '-';
    return TALLY_FAIL(OPTION, "%s %s is for %s, not %s: leave --%s out, or take %s",
                      flag, spec, reader, instead, flag, reader);
}

static tally_status check_agreement(const tally_run *run)
{
    const tally_estimator *e = &run->estimator;
    const tally_attack_ops *a = run->attack.ops;

    if (!run->exchange.ops->keeps || run->comm->size == 1) return TALLY_OK;
    if (a && a->lie)
        return TALLY_FAIL(
            OPTION,
            "attack %s changes the gradient that a rank sends, and exchange "
            "none sends nothing: take --exchange allreduce or gather",
            a->about.name);
    if (tally_mix_apart(&run->mix))
        return TALLY_FAIL(OPTION,
                          "mix %s averages weights by the exchange, and exchange none "
                          "sends nothing: leave --exchange out",
                          run->mix.ops->about.name);
    if (e->traits & TALLY_AGREES) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "exchange none leaves each rank with its own gradient: it is for "
        "estimators whose ranks agree by a few numbers, such as zeroth, not "
        "%s",
        e->ops->about.name);
}

/* *plain <- whether a spec changes nothing that its member has by default. */
static tally_status is_plain(const tally_family *family, const char *spec, bool *plain)
{
    const tally_about *about;
    void *options, *defaults;
    char is[TALLY_SPEC_MOST], was[TALLY_SPEC_MOST];

    *plain = false;
    TALLY_TRY(tally_family_open(family, spec, &about, &options));
    tally_status status = tally_options_print(about, options, is, sizeof is);
    if (!status) status = tally_options_open(about->name, about, NULL, &defaults);
    if (!status) {
        status = tally_options_print(about, defaults, was, sizeof was);
        tally_options_close(about, defaults);
    }
    tally_options_close(about, options);
    *plain = !status && strcmp(is, was) == 0;
    return status;
}

/* An estimator that takes no slope sees losses alone: those of samples as they are. */
static tally_status check_values(const tally_run *run)
{
    const tally_config *o = run->options;
    const char *name = run->estimator.ops->about.name;
    bool plain;

    TALLY_TRY(refuse("augment", o->augment, "estimator exact", name));
    TALLY_TRY(refuse("adversary", o->adversary, "estimator exact", name));
    TALLY_TRY(is_plain(&tally_loss_family, o->loss, &plain));
    if (plain) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "estimator %s looks at the plain loss, and would pass over what %s "
        "changes while training: take estimator exact, or loss %.*s",
        name, o->loss, (int)strcspn(o->loss, ":"), o->loss);
}

/* Estimators and batches that want the same samples of all ranks, or them once. */
static tally_status check_estimates(const tally_run *run)
{
    const tally_config *o = run->options;
    unsigned traits = run->estimator.traits;

    if (run->sampler.shards) {
        TALLY_TRY(
            refuse("batch_schedule", o->batch_schedule, "shards dealt", o->shards));
        if (traits & TALLY_OWNS_ROWS)
            TALLY_TRY(refuse("estimator", o->estimator, "shards dealt", o->shards));
    }
    if (traits & TALLY_TAKES_NO_SLOPE && !run->objective) TALLY_TRY(check_values(run));
    if (!tally_mix_apart(&run->mix)) return TALLY_OK;
    if (traits & TALLY_REMEMBERS)
        TALLY_TRY(refuse("estimator", o->estimator, "mix none", o->mix));
    return refuse("batch_schedule", o->batch_schedule, "mix none", o->mix);
}

/* A game has models and losses of its own. */
tally_status tally_choices_check_game(const tally_run *run)
{
    const tally_config *o = run->options;
    const char *name = run->trainer->about.name;

    if (strcmp(name, "game") != 0) return refuse("game", o->game, "trainer game", name);
    if (!run->sourceless && !tally_config_is_default("model", o->model))
        return TALLY_FAIL(
            OPTION,
            "model %s is of no player: give --model once for each, or say "
            "whose it is, as in --model generator=mlp",
            o->model);
    TALLY_TRY(refuse("loss", o->loss, "trainer lockstep", name));
    TALLY_TRY(refuse("compute", o->compute, "trainer lockstep", name));
    TALLY_TRY(refuse("augment", o->augment, "trainer lockstep", name));
    return refuse("estimator", o->estimator, "trainer lockstep", name);
}

/* Heavy ball takes all that the weights moved since its last step for its momentum. */
static tally_status check_momentum(const tally_run *run)
{
    if (run->trainer != &tally_trainer_hogwild || run->comm->size == 1 ||
        !strstr(run->options->rule, "form=heavyball"))
        return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "with trainer hogwild, momentum:form=heavyball would repeat "
                      "the steps of all other ranks: take form=velocity");
}

static tally_status check_ranks(const tally_run *run)
{
    unsigned long long wanted = run->options->ranks;
    const tally_comm *c = run->comm;

    if (!wanted || wanted == (unsigned long long)c->size) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "--ranks asks for %llu ranks, and comm %s has %d: leave --comm out, "
        "or give it as many",
        wanted, c->ops->about.name, c->size);
}

static tally_status check_guard(const tally_run *run)
{
    if (!run->options->guard) return TALLY_OK;
    if (tally_trainer_has(run->trainer, TALLY_LOSES_RANKS))
        return TALLY_FAIL(
            OPTION,
            "trainer %s goes on without ranks that are lost: leave --guard "
            "out, and start it by tally launch --survive",
            run->trainer->about.name);
    if (tally_snapshots_enabled(run->comm)) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "comm %s ends when a process is lost: leave --guard out, or "
                      "--comm",
                      run->comm->ops->about.name);
}

/* What members beyond the library's read nobody knows. */
tally_status tally_choices_check(const tally_run *run)
{
    const tally_config *o = run->options;
    const tally_exchange_ops *x = run->exchange.ops; /* NULL: not needed */
    const char *name = run->trainer->about.name;
    bool learns = tally_trainer_has(run->trainer, TALLY_LEARNS),
         steps = tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE);

    TALLY_TRY(check_ranks(run));
    TALLY_TRY(check_guard(run));
    TALLY_TRY(check_momentum(run));
    if (!steps) {
        const char *reader = "trainer lockstep or server";

        TALLY_TRY(refuse("augment", o->augment, reader, name));
        TALLY_TRY(refuse("adversary", o->adversary, reader, name));
        TALLY_TRY(refuse("loss", o->loss, reader, name));
        TALLY_TRY(refuse("compute", o->compute, reader, name));
    }
    if (!learns) TALLY_TRY(refuse("mix", o->mix, "trainer lockstep", name));
    if (!learns && o->groups)
        return TALLY_FAIL(OPTION, "groups=%llu is for mix outer, not trainer %s",
                          (unsigned long long)o->groups, name);
    if (!learns) TALLY_TRY(refuse("shards", o->shards, "trainer lockstep", name));
    if (!run->mix.outer.ops)
        TALLY_TRY(refuse("outer", o->outer, "mix outer",
                         run->mix.ops ? run->mix.ops->about.name : name));
    if (!learns) TALLY_TRY(refuse("probe", o->probe, "trainer lockstep", name));
    if (!learns) TALLY_TRY(refuse("prox", o->prox, "trainer lockstep", name));
    if (!learns && steps && run->rule.ops->asks)
        return TALLY_FAIL(OPTION,
                          "rule %s looks at a step's samples more than once, which "
                          "trainer lockstep lets it do, not %s",
                          run->rule.ops->about.name, name);
    if (run->rule.ops->asks && !tally_config_is_default("estimator", o->estimator))
        return TALLY_FAIL(
            OPTION,
            "rule %s compares exact gradients, which estimator %s does not "
            "give: leave --estimator out",
            run->rule.ops->about.name, o->estimator);
    TALLY_TRY(check_estimates(run));
    if (run->sourceless) {
        TALLY_TRY(refuse("data", o->data, "trainer lockstep", name));
        TALLY_TRY(refuse("model", o->model, "trainer lockstep", name));
        TALLY_TRY(refuse("penalty", o->penalty, "trainer lockstep", name));
    }
    if (strcmp(name, "policy") != 0)
        TALLY_TRY(refuse("environment", o->environment, "trainer policy", name));
    /* Of the chosen trainer: its consistency may have put another in its place. */
    if (!tally_trainer_spec_has(o->trainer, TALLY_HAS_CONSISTENCY))
        TALLY_TRY(refuse("consistency", o->consistency, "trainer server", name));
    if (!tally_trainer_has(run->trainer, TALLY_EXCHANGES)) {
        const char *reader = "trainer lockstep";

        TALLY_TRY(refuse("exchange", o->exchange, reader, name));
        TALLY_TRY(refuse("aggregate", o->aggregate, reader, name));
        return steps ? TALLY_OK
                     : refuse("codec", o->codec, "trainer lockstep or server", name);
    }
    if (tally_mix_apart(&run->mix) && !run->mix.ops->rounds) {
        const tally_attack_ops *a = run->attack.ops;

        if (a && (a->lie || a->tamper))
            return TALLY_FAIL(OPTION, "attack %s is for mix none or outer, not %s",
                              a->about.name, o->mix);
        TALLY_TRY(refuse("exchange", o->exchange, "mix none or outer", o->mix));
        return refuse("aggregate", o->aggregate, "mix none or outer", o->mix);
    }
    if (run->rule.ops->asks && run->mix.group)
        return TALLY_FAIL(OPTION,
                          "rule %s looks at a step's samples more than once, which "
                          "ranks cannot do in groups: leave --groups out",
                          run->rule.ops->about.name);
    if (run->rule.ops->asks && x->form == TALLY_BITS)
        return TALLY_FAIL(OPTION,
                          "rule %s compares gradients, of which exchange %s agrees on "
                          "the signs alone: take exchange allreduce",
                          run->rule.ops->about.name, x->about.name);
    TALLY_TRY(check_agreement(run));
    if (x->codes || !learns) return TALLY_OK;
    TALLY_TRY(refuse("codec", o->codec, "exchange gather", x->about.name));
    return refuse("aggregate", o->aggregate, "exchange gather", x->about.name);
}
