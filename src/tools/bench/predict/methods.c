/* methods.c — the rows of a prediction: the presets, and what the options select. */

#include "tools/bench/predict/methods.h"

#include "base/declaration.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>

static const char default_server[] = "server, asynchronous";

static const struct preset {
    const char *name, *option;
    const char *value; /* NULL: the name */
    bool is_hierarchical;
} presets[] = {
    {"allreduce",                   "strategy", NULL,    false},
    {"allreduce:algorithm=ring",    "exchange", NULL,    false},
    {"allreduce:algorithm=halving", "exchange", NULL,    false},
    {"allreduce:algorithm=tree",    "exchange", NULL,    false},
    {"allreduce:algorithm=hier",    "exchange", NULL,    true },
    {"vote",                        "strategy", NULL,    false},
    {"vote:form=server",            "exchange", NULL,    false},
    {"vote:form=hier",              "exchange", NULL,    true },
    {"powersgd",                    "strategy", NULL,    false},
    {"diloco",                      "strategy", NULL,    false},
    {"sparseloco",                  "strategy", NULL,    false},
    {"pdadmm",                      "strategy", NULL,    false},
    {"dladmm",                      "strategy", NULL,    false},
    {"mdlam",                       "strategy", NULL,    false},
    {"altmin",                      "strategy", NULL,    false},
    {"layerwise",                   "strategy", NULL,    false},
    {"server:servers=all",          "trainer",  NULL,    false},
    {"async",                       "strategy", NULL,    false},
    {default_server,                "strategy", "async", false},
};

static_assert(sizeof presets / sizeof *presets + 3 <= BENCH_METHODS_MAX,
              "the presets, gather, the given method and NCCL");

bool bench_methods_share(const char *name)
{
    return !tally_config_field_is_of(
        name,
        "strategy trainer consistency exchange codec aggregate mix outer groups shards zero");
}

/* Such an optimizer suits only synchronous steps, and costs as much as AdamW. */
static bool votes_on_updates(const char *rule)
{
    return rule && tally_spec_provides(&tally_rule_family, rule, "sign_updates") &&
           tally_spec_provides(&tally_rule_family, rule, "adam_steps");
}

static tally_status add(bench_methods *m, const json_t *options, struct preset p)
{
    settings *request = calloc(1, sizeof *request);

    if (!request) return TALLY_FAIL(MEMORY, "no memory for the options");
    m->at[m->count++] = (bench_method){.name = p.name,
                                       .option = p.option,
                                       .value = p.value ? p.value : p.name,
                                       .request = request,
                                       .is_strategy = p.option && !p.value &&
                                                      strcmp(p.option, "strategy") == 0,
                                       .is_hierarchical = p.is_hierarchical};
    TALLY_TRY(tally_settings_take(request, TALLY_FROM_COMMAND, options,
                                  p.option ? bench_methods_share : NULL));
    if (p.option &&
        votes_on_updates(json_string_value(json_object_get(options, "rule"))))
        TALLY_TRY(tally_settings_set(request, "rule", "adamw"));
    if (p.option)
        TALLY_TRY(tally_settings_set(request, p.option, p.value ? p.value : p.name));
    return plan_resolve(request);
}

/* NULL if the presets cover these options. */
static const char *name_of_given(const tally_config *o, bool names_method)
{
    const tally_about *trainer = tally_spec_member(&tally_trainer_family, o->trainer);

    if (tally_trainer_spec_has(o->trainer, TALLY_HAS_CONSISTENCY))
        return tally_config_is_default("consistency", o->consistency) ||
                       tally_spec_provides(&tally_consistency_family, o->consistency,
                                           "predicted_weights")
                   ? default_server
                   : "server, custom";
    const bool differs = names_method ||
                         !tally_provides(trainer, NULL, "synchronous") || o->zero ||
                         !tally_config_is_default("mix", o->mix) ||
                         !tally_config_is_default("aggregate", o->aggregate);

    return differs ? "custom" : NULL;
}

static tally_status check_given(const settings *given)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, given->resolved->rule);

    if (rule->asks)
        return TALLY_FAIL(
            OPTION,
            "--optimizer %s has no cost model: it sends sums of its own; simulate it with tally bench train --comm sim",
            rule->about.name);
    return tally_settings_check(given, 2, false);
}

tally_status bench_methods_open(bench_methods *m, const json_t *options,
                                const settings *request)
{
    SCOPED_SETTINGS given = {0};
    const bool names_method = tally_settings_given(request, "strategy") ||
                              tally_settings_given(request, "exchange.back");

    m->request = request;
    TALLY_TRY(tally_settings_take(&given, TALLY_FROM_COMMAND, options, NULL));
    TALLY_TRY(tally_settings_resolve(&given));
    TALLY_TRY(check_given(&given));
    const char *name = name_of_given(given.resolved, names_method),
               *codec = given.resolved->codec;

    if (name) {
        TALLY_TRY(add(m, options, (struct preset){.name = name}));
        m->at[0].is_given = true;
    }
    for (size_t i = 0; i < sizeof presets / sizeof *presets; i++)
        if ((!name || strcmp(name, presets[i].name) != 0) &&
            !(m->skips_search && tally_spec_provides(&tally_strategy_family,
                                                     presets[i].name, "fitted_server")))
            TALLY_TRY(add(m, options, presets[i]));
    if (tally_spec_provides(&tally_codec_family, codec, "uncompressed"))
        return TALLY_OK;
    return add(m, options,
               (struct preset){"gather", "codec",
                               json_string_value(json_object_get(options, "codec"))});
}

tally_status bench_method_request(const bench_methods *m, const bench_method *row,
                                  settings *request)
{
    TALLY_TRY(tally_settings_copy(request, m->request,
                                  row->option ? bench_methods_share : NULL));
    return row->option ? tally_settings_set(request, row->option, row->value)
                       : TALLY_OK;
}

const bench_method *bench_methods_given(const bench_methods *m)
{
    return m->at[0].is_given ? &m->at[0] : NULL;
}

void bench_methods_close(bench_methods *m)
{
    for (size_t i = 0; i < m->count; i++) {
        tally_settings_close(m->at[i].request);
        free(m->at[i].request);
    }
    m->count = 0;
}
