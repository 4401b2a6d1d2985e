/* unused.c — warnings about options that have no effect on a run.
 *
 * choices.c refuses a component that nothing would use.  What is left here are settings
 * that one choice reads and its alternatives do not, such as the learning rate under ADMM
 * or FedProx's pull under FedAvg.  A comparison of methods passes the same settings to
 * all of them, and stored runs hold them, so they are warnings and not errors. */

#include "run/config/unused.h"

#include "base/option.h"
#include "base/text.h"
#include "model/net.h"
#include "run/config/config.h"
#include "run/config/precedence.h"

#include <stdio.h>
#include <string.h>

enum { MESSAGE_MOST = 512 };

static void warn(const tally_run *run, const char *message)
{
    run->observer.warned(run->observer.context, message);
}

/* Whether `word` is one of the words of "a|b|c". */
static bool is_among(const char *word, const char *words)
{
    const char *at = NULL;
    size_t length = 0;

    for (int i = 0; (at = tally_option_word(words, i, &length)); i++)
        if (strlen(word) == length && strncmp(word, at, length) == 0) return true;
    return false;
}

/* ---- options of the run ---- */

static bool is_changed(const tally_run *run, const tally_run *plain, const char *name)
{
    char is[TALLY_OPTION_TEXT_MOST];
    char was[TALLY_OPTION_TEXT_MOST];

    return strcmp(tally_options_get(&tally_config_about, run->options, name, is),
                  tally_options_get(&tally_config_about, plain->options, name, was)) !=
           0;
}

static bool trainer_reads(const tally_run *run, const char *name)
{
    static const char of_steps[] =
        "rule|rate|rate_scaling|rate_reference|schedule|warmup|"
        "clip|batch|accumulate|sampling|bucket|census";

    if (run->sourceless && is_among(name, "accumulate|sampling|validate")) return false;
    if (tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE)) return true;
    if (strcmp(name, "epochs") == 0) return run->sourceless;
    return !is_among(name, of_steps);
}

static void check_trainer(const tally_run *run, const tally_run *plain)
{
    char message[MESSAGE_MOST] = "";
    size_t used = 0;

    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (!trainer_reads(run, o->name) && is_changed(run, plain, o->name))
            tally_text_append(message, sizeof message, &used, "%s--%s",
                              used ? ", " : "not read by this trainer: ", o->name);
    for (char *p = strchr(message, '_'); p; p = strchr(p, '_'))
        *p = '-';
    if (used) warn(run, message);
}

static tally_status check_run(const tally_run *run)
{
    const tally_config *o = run->options;
    tally_run plain = {0}; /* with default options */
    tally_status status = tally_config_resolve(&plain);

    if (!status) check_trainer(run, &plain);
    if (!status && o->rate_scaling == TALLY_SCALING_NONE &&
        trainer_reads(run, "rate_reference") &&
        is_changed(run, &plain, "rate_reference"))
        warn(run, "--rate-reference has no effect without --rate-scaling");
    if (o->early_stop && run->sampler.validate_count == 0)
        warn(run,
             "--early-stop has no effect without a validation set: add --validate");
    tally_config_close(&plain);
    return status;
}

/* ---- keys of a member ---- */

/* `keys` of `member` are read only where its key `on` has one of `values`. */
typedef struct condition {
    const char *option, *member, *keys, *on, *values;
} condition;

static const condition conditions[] = {
    {"model",     "mlp",       "slope",                    "activation", "leaky_relu"           },
    {"model",     "mlp",       "form",                     "activation", "gelu"                 },
    {"rule",      "nesterov",  "beta",                     "form",       "buffer|lookahead|ema" },
    {"outer",     "nesterov",  "beta",                     "form",       "buffer|lookahead|ema" },
    {"estimator", "forward",   "losses",                   "of",         "activity"             },
    {"estimator", "forward",   "groups",                   "losses",     "group"                },
    {"estimator", "forward",   "directions",               "of",         "weight"               },
    {"estimator", "local",     "groups",                   "loss",       "group"                },
    {"mix",       "outer",     "pull",                     "delay",      "1"                    },
    {"mix",       "gossip",    "file",                     "graph",      "file"                 },
    {"mix",       "gossip",    "pull",                     "method",     "choco"                },
    {"mix",       "federated", "pull",                     "method",     "fedprox"              },
    {"trainer",   "server",    "power",                    "damp",       "polynomial|hinge"     },
    {"trainer",   "server",    "after",                    "damp",       "hinge"                },
    {"trainer",   "server",    "lambda",                   "compensate", "constant|adaptive"    },
    {"trainer",   "server",    "keep",                     "compensate", "adaptive"             },
    {"trainer",   "admm",      "bits|levels|low|high",     "quantize",   "p|pq|q"               },
    {"trainer",   "admm",      "eps|eps_least",            "method",     "mdlam"                },
    {"trainer",   "bilevel",   "inner_rate",               "method",     "unroll|neumann"       },
    {"trainer",   "bilevel",   "damping|tolerance",        "method",     "cg"                   },
    {"trainer",   "game",      "tolerance|products|basis", "solver",     "auto|cgd|acgd|pcgd"   },
    {"trainer",   "game",      "memory|epsilon",           "solver",     "auto|acgd"            },
    {"trainer",   "policy",    "rate",                     "solver",     "pg|copg"              },
    {"trainer",   "policy",    "delta",                    "solver",     "npg|trpo|gtrpo|trcopo"},
};

/* The chosen member of a family, with its options and with its defaults. */
typedef struct member {
    const tally_about *about;
    void *options, *defaults; /* owned */
} member;

static const char *spec_of(const tally_run *run, const char *option)
{
    const tally_option *o = tally_config_about.options;

    while (strcmp(o->name, option) != 0)
        o++;
    return *(char *const *)(const void *)((const char *)run->options + o->offset);
}

static void close_member(member *m)
{
    if (!m->about) return;
    tally_options_close(m->about, m->options);
    tally_options_close(m->about, m->defaults);
}

static tally_status open_member(member *m, const tally_run *run, const char *option)
{
    TALLY_TRY(tally_family_open(tally_settings_family(option), spec_of(run, option),
                                &m->about, &m->options));
    return tally_options_open(m->about->name, m->about, NULL, &m->defaults);
}

/* Warns of those of `keys` that differ from their defaults. */
static void warn_of_keys(const tally_run *run, const char *option, const member *m,
                         const char *keys, const char *reason)
{
    char is[TALLY_OPTION_TEXT_MOST];
    char was[TALLY_OPTION_TEXT_MOST];
    char message[MESSAGE_MOST];

    for (const tally_option *o = m->about->options; o && o->name; o++) {
        if (!is_among(o->name, keys)) continue;
        tally_options_get(m->about, m->options, o->name, is);
        if (strcmp(is, tally_options_get(m->about, m->defaults, o->name, was)) == 0)
            continue;
        snprintf(message, sizeof message, "%s %s: %s=%s has no effect %s", option,
                 m->about->name, o->name, is, reason);
        warn(run, message);
    }
}

static tally_status check_condition(const tally_run *run, const condition *c)
{
    char value[TALLY_OPTION_TEXT_MOST];
    char reason[2 * TALLY_OPTION_TEXT_MOST];
    member m = {0};
    tally_status status = open_member(&m, run, c->option);

    if (!status && strcmp(m.about->name, c->member) == 0 &&
        !is_among(tally_options_get(m.about, m.options, c->on, value), c->values)) {
        snprintf(reason, sizeof reason, "with %s=%s: it is for %s=%s", c->on, value,
                 c->on, c->values);
        warn_of_keys(run, c->option, &m, c->keys, reason);
    }
    close_member(&m);
    return status;
}

/* Keys that another component makes void. */
static tally_status check_keys(const tally_run *run, const char *option,
                               const char *keys, const char *reason)
{
    member m = {0};
    tally_status status = open_member(&m, run, option);

    if (!status) warn_of_keys(run, option, &m, keys, reason);
    close_member(&m);
    return status;
}

/* ---- layers ---- */

/* An estimator that sees only values of the loss runs the network as in evaluation. */
static void check_layers(const tally_run *run)
{
    size_t count = 0;
    const tally_layer *l = tally_net_layers(&run->net, &count);
    char message[MESSAGE_MOST];

    for (size_t i = 0; i < count && run->estimator.traits & TALLY_TAKES_NO_SLOPE; i++) {
        if (!is_among(l[i].ops->about.name, "dropout|stochastic_depth")) continue;
        snprintf(
            message, sizeof message,
            "layer %s has no effect with estimator %s, which runs the network as in "
            "evaluation",
            l[i].name, run->estimator.ops->about.name);
        warn(run, message);
        return;
    }
}

tally_status tally_unused_warn(const tally_run *run)
{
    if (!run->observer.warned || run->comm->rank != 0) return TALLY_OK;
    TALLY_TRY(check_run(run));
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++)
        TALLY_TRY(check_condition(run, &conditions[i]));
    if (!run->sampler.shards)
        TALLY_TRY(check_keys(run, "mix", "passes", "without --shards"));
    if (strcmp(run->consistency->name, "eamsgd") == 0)
        TALLY_TRY(check_keys(run, "rule", "l2|decay",
                             "with consistency eamsgd: use --penalty l2"));
    check_layers(run);
    return TALLY_OK;
}
