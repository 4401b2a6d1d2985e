/* aliases.c — the one table of aliases, and advice for names that Tally does not have. */

#include "base/aliases.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

static const char use_launch[] = "ranks are started with tally launch -n 4 train ...";
static const char cpu_only[] = "tally train runs on CPUs only";
static const char use_clip[] = "use --clip, as in --clip norm:max=1";
static const char use_validate[] = "use --validate, as in --validate 200";
static const char use_lr[] = "set the learning rate with --lr";
static const char use_betas[] = "use beta1=0.9,beta2=0.999";
static const char use_local_sgd[] = "local SGD is --mix outer:every=10";

/* clang-format off */
static const tally_alias aliases[] = {
    {TALLY_ALIAS_FLAG, NULL, "optimizer",                   "rule",              true},
    {TALLY_ALIAS_FLAG, NULL, "optimiser",                   "rule"},
    {TALLY_ALIAS_FLAG, NULL, "optim",                       "rule"},
    {TALLY_ALIAS_FLAG, NULL, "opt",                         "rule"},
    {TALLY_ALIAS_FLAG, NULL, "lr",                          "rate",              true},
    {TALLY_ALIAS_FLAG, NULL, "learning_rate",               "rate"},
    {TALLY_ALIAS_FLAG, NULL, "lr_scaling",                  "rate_scaling",      true},
    {TALLY_ALIAS_FLAG, NULL, "lr_reference",                "rate_reference",    true},
    {TALLY_ALIAS_FLAG, NULL, "lr_schedule",                 "schedule"},
    {TALLY_ALIAS_FLAG, NULL, "lr_scheduler",                "schedule"},
    {TALLY_ALIAS_FLAG, NULL, "scheduler",                   "schedule"},
    {TALLY_ALIAS_FLAG, NULL, "warmup_steps",                "warmup"},
    {TALLY_ALIAS_FLAG, NULL, "weight_decay",                "rule.weight_decay"},
    {TALLY_ALIAS_FLAG, NULL, "wd",                          "rule.weight_decay"},
    {TALLY_ALIAS_FLAG, NULL, "batch_size",                  "batch",             true},
    {TALLY_ALIAS_FLAG, NULL, "gradient_accumulation_steps", "accumulate"},
    {TALLY_ALIAS_FLAG, NULL, "num_epochs",                  "epochs"},
    {TALLY_ALIAS_FLAG, NULL, "num_train_epochs",            "epochs"},
    {TALLY_ALIAS_FLAG, NULL, "max_steps",                   "steps"},
    {TALLY_ALIAS_FLAG, NULL, "early_stopping",              "early_stop"},
    {TALLY_ALIAS_FLAG, NULL, "dataset",                     "data"},
    {TALLY_ALIAS_FLAG, NULL, "label",                       "data.label"},
    {TALLY_ALIAS_FLAG, NULL, "target",                      "data.target"},
    {TALLY_ALIAS_FLAG, NULL, "test_data",                   "data.test"},
    {TALLY_ALIAS_FLAG, NULL, "partition",                   "shards"},
    {TALLY_ALIAS_FLAG, NULL, "arch",                        "model"},
    {TALLY_ALIAS_FLAG, NULL, "criterion",                   "loss"},
    {TALLY_ALIAS_FLAG, NULL, "precision",                   "compute",           true},
    {TALLY_ALIAS_FLAG, NULL, "compression",                 "codec",             true},
    {TALLY_ALIAS_FLAG, NULL, "compressor",                  "codec"},
    {TALLY_ALIAS_FLAG, NULL, "outer_optimizer",             "outer"},
    {TALLY_ALIAS_FLAG, NULL, "output",                      "out",               true},
    {TALLY_ALIAS_FLAG, NULL, "output_dir",                  "out"},
    {TALLY_ALIAS_FLAG, NULL, "init_from",                   "start",             true},
    {TALLY_ALIAS_FLAG, NULL, "snapshot_every",              "guard",             true},
    {TALLY_ALIAS_FLAG, NULL, "stall_timeout",               "patience",          true},
    {TALLY_ALIAS_FLAG, NULL, "check_finite_every",          "census",            true},
    {TALLY_ALIAS_FLAG, NULL, "log_interval",                "log_every"},
    {TALLY_ALIAS_FLAG, NULL, "logging_steps",               "log_every"},
    {TALLY_ALIAS_FLAG, NULL, "save_steps",                  "checkpoint_every"},

    {TALLY_ALIAS_FLAG, NULL, "momentum",         .advice = "use --optimizer momentum:beta=0.9"},
    {TALLY_ALIAS_FLAG, NULL, "nesterov",         .advice = "use --optimizer nesterov"},
    {TALLY_ALIAS_FLAG, NULL, "hidden_size",      .advice = "use --model mlp:hidden=64x64"},
    {TALLY_ALIAS_FLAG, NULL, "grad_clip",        .advice = use_clip},
    {TALLY_ALIAS_FLAG, NULL, "clip_grad_norm",   .advice = use_clip},
    {TALLY_ALIAS_FLAG, NULL, "max_grad_norm",    .advice = use_clip},
    {TALLY_ALIAS_FLAG, NULL, "validation_split", .advice = use_validate},
    {TALLY_ALIAS_FLAG, NULL, "val_split",        .advice = use_validate},
    {TALLY_ALIAS_FLAG, NULL, "resume_from_checkpoint", .advice = "use --resume RUN"},
    {TALLY_ALIAS_FLAG, NULL, "dropout",          .advice = "it is an option of the model, as in --model mlp:dropout=0.1"},
    {TALLY_ALIAS_FLAG, NULL, "amp",              .advice = "use --precision bf16"},
    {TALLY_ALIAS_FLAG, NULL, "n",                .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "np",               .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "nproc",            .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "nproc_per_node",   .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "workers",          .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "world_size",       .advice = use_launch},
    {TALLY_ALIAS_FLAG, NULL, "device",           .advice = cpu_only},
    {TALLY_ALIAS_FLAG, NULL, "gpu",              .advice = cpu_only},
    {TALLY_ALIAS_FLAG, NULL, "gpus",             .advice = cpu_only},
    {TALLY_ALIAS_FLAG, NULL, "cuda",             .advice = cpu_only},

    {TALLY_ALIAS_FAMILY, NULL, "optimizer",   "rule",  true},
    {TALLY_ALIAS_FAMILY, NULL, "optimiser",   "rule"},
    {TALLY_ALIAS_FAMILY, NULL, "compressor",  "codec", true},
    {TALLY_ALIAS_FAMILY, NULL, "compression", "codec"},
    {TALLY_ALIAS_FAMILY, NULL, "dataset",     "data"},
    {TALLY_ALIAS_FAMILY, NULL, "partition",   "shards"},
    {TALLY_ALIAS_FAMILY, NULL, "scheduler",   "schedule"},

    {TALLY_ALIAS_MEMBER, "data",        "images",      "pictures", true},
    {TALLY_ALIAS_MEMBER, "data",        "mnist",       .advice = "tally get-data mnist downloads it; then give its folder to --data"},
    {TALLY_ALIAS_MEMBER, "shards",      "iid",         "dealt",    true},
    {TALLY_ALIAS_MEMBER, "model",       "linear",      "softmax"},
    {TALLY_ALIAS_MEMBER, "model",       "gpt",         "transformer"},
    {TALLY_ALIAS_MEMBER, "loss",        "mse",         "squared",  true},
    {TALLY_ALIAS_MEMBER, "loss",        "MSELoss",     .advice = "use mse"},
    {TALLY_ALIAS_MEMBER, "loss",        "CrossEntropyLoss",  .advice = "use cross_entropy"},
    {TALLY_ALIAS_MEMBER, "schedule",    "CosineAnnealingLR", .advice = "use cosine"},
    {TALLY_ALIAS_MEMBER, "schedule",    "StepLR",      .advice = "use step"},
    {TALLY_ALIAS_MEMBER, "precision",   "fp32",        "float"},
    {TALLY_ALIAS_MEMBER, "precision",   "bfloat16",    .advice = "use bf16"},
    {TALLY_ALIAS_MEMBER, "precision",   "float16",     .advice = "use fp16"},
    {TALLY_ALIAS_MEMBER, "strategy",    "ddp",         .advice = "synchronous data parallelism is allreduce, the default"},
    {TALLY_ALIAS_MEMBER, "strategy",    "topk",        .advice = "use --compression topk:k=0.01"},
    {TALLY_ALIAS_MEMBER, "strategy",    "local",       .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, "strategy",    "local_sgd",   .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, "strategy",    "localsgd",    .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, "mix",         "local",       .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, "codec",       "none",        "fp32"},
    {TALLY_ALIAS_MEMBER, "comm",        "virtual",     "hosted"},
    {TALLY_ALIAS_MEMBER, "trainer",     "synchronous", "lockstep"},
    {TALLY_ALIAS_MEMBER, "environment", "cartpole",    "pole",      true},
    {TALLY_ALIAS_MEMBER, "environment", "lqr",         "regulator", true},

    /* The first that a member has counts.  As in PyTorch, weight decay is added to the
     * gradient (l2), except by AdamW and the others that decouple it by definition. */
    {TALLY_ALIAS_KEY, NULL,          "weight_decay",   "l2"},
    {TALLY_ALIAS_KEY, NULL,          "weight_decay",   "decay"},
    {TALLY_ALIAS_KEY, NULL,          "lr",             "rate"},
    {TALLY_ALIAS_KEY, NULL,          "lr",             .advice = use_lr},
    {TALLY_ALIAS_KEY, NULL,          "learning_rate",  .advice = use_lr},
    {TALLY_ALIAS_KEY, NULL,          "inner_lr",       "inner_rate"},
    {TALLY_ALIAS_KEY, NULL,          "eps",            "epsilon"},
    {TALLY_ALIAS_KEY, "adam",        "betas",          .advice = use_betas},
    {TALLY_ALIAS_KEY, "adamw",       "betas",          .advice = use_betas},
    {TALLY_ALIAS_KEY, "sim",         "bandwidth",      .advice = "use beta, in seconds per byte: 100 Mbit/s is beta=8e-8"},
    {TALLY_ALIAS_KEY, "sim",         "latency",        .advice = "use alpha, in seconds"},
    {TALLY_ALIAS_KEY, NULL,          "std",            "deviation"},
    {TALLY_ALIAS_KEY, NULL,          "color",          "colour"},
    {TALLY_ALIAS_KEY, "gather",      "error_feedback", "memory"},
    {TALLY_ALIAS_KEY, "sgd",         "momentum",       .advice = "use the optimizer momentum, as in momentum:beta=0.9"},
    {TALLY_ALIAS_KEY, "momentum",    "momentum",       "beta"},
    {TALLY_ALIAS_KEY, "nesterov",    "momentum",       "beta"},
    {TALLY_ALIAS_KEY, "signum",      "momentum",       "beta"},
    {TALLY_ALIAS_KEY, "csv",         "file",           "train"},
    {TALLY_ALIAS_KEY, "libsvm",      "file",           "train"},
    {TALLY_ALIAS_KEY, "text",        "train",          "file"},
    {TALLY_ALIAS_KEY, "text",        "tokenizer",      "tokens"},
    {TALLY_ALIAS_KEY, "transformer", "context_length", "block"},
    {TALLY_ALIAS_KEY, "transformer", "block_size",     "block"},
    {TALLY_ALIAS_KEY, "transformer", "d_model",        "width"},
};

/* clang-format on */

const tally_alias *tally_alias_next(tally_alias_kind kind, const char *owner,
                                    const tally_alias *after)
{
    const tally_alias *end = aliases + sizeof aliases / sizeof *aliases;

    for (const tally_alias *a = after ? after + 1 : aliases; a < end; a++)
        if (a->kind == kind && (!a->owner || (owner && strcmp(a->owner, owner) == 0)))
            return a;
    return NULL;
}

bool tally_alias_matches(const char *name, const char *typed, size_t length)
{
    if (strlen(name) != length) return false;
    for (size_t i = 0; i < length; i++)
        if (typed[i] != name[i] && !(typed[i] == '-' && name[i] == '_')) return false;
    return true;
}

const char *tally_alias_resolve(tally_alias_kind kind, const char *owner,
                                const char *typed)
{
    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->name && tally_alias_matches(a->alias, typed, strlen(typed)))
            return a->name;
    return typed;
}

const char *tally_alias_advice(tally_alias_kind kind, const char *owner,
                               const char *typed)
{
    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->advice && tally_alias_matches(a->alias, typed, strlen(typed)))
            return a->advice;
    return NULL;
}

void tally_alias_nearer(tally_alias_kind kind, const char *owner, const char *typed,
                        const char **nearest)
{
    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->name) tally_text_nearer(typed, a->alias, nearest);
}

/* The preferred alias of the first `length` bytes of name, or NULL. */
static const char *find_preferred(tally_alias_kind kind, const char *owner,
                                  const char *name, size_t length)
{
    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->preferred && tally_alias_matches(a->name, name, length)) return a->alias;
    return NULL;
}

const char *tally_family_label(const tally_family *family)
{
    const char *name = family->name;
    const char *alias = find_preferred(TALLY_ALIAS_FAMILY, NULL, name, strlen(name));

    return alias ? alias : name;
}

const char *tally_member_label(const tally_family *family, const char *member)
{
    const char *alias =
        find_preferred(TALLY_ALIAS_MEMBER, family->name, member, strlen(member));

    return alias ? alias : member;
}

const char *tally_flag_label(const char *option, char label[TALLY_LABEL_MOST])
{
    size_t length = strcspn(option, ".");
    const char *alias = find_preferred(TALLY_ALIAS_FLAG, NULL, option, length);

    snprintf(label, TALLY_LABEL_MOST, "%s%s", alias ? alias : "",
             alias ? option + length : option);
    for (char *p = label; *p && *p != '.'; p++)
        if (*p == '_') *p = '-';
    return label;
}
