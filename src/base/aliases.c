/* aliases.c — the one table of aliases, and advice for names that Tally does not have. */

#include "base/aliases.h"

#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static const char use_quantization[] =
    "to quantize pdADMM's messages use --trainer.quantize change --trainer.bits 4, and for gradients --compression";
static const char use_launch[] = "ranks are started with tally launch -n 4 train ...";
static const char use_length[] = "use --data.length";
static const char use_lora[] = "use --adapter lora:rank=8,alpha=16";
static const char cpu_only[] = "tally train runs on CPUs only";
static const char no_loaders[] =
    "the data is in memory and needs no loader processes; --threads sets the compute threads";
static const char use_allreduce[] =
    "synchronous data parallelism is allreduce, the default";
static const char use_vote[] = "signSGD with majority vote is --strategy vote";
static const char use_server[] =
    "the asynchronous parameter server is --strategy async";
static const char use_admm[] = "layer-parallel ADMM is --strategy pdadmm";
static const char use_lr[] = "set the learning rate with --lr";
static const char use_betas[] = "use beta1=0.9,beta2=0.999";
static const char use_local_sgd[] = "local SGD is --mix outer:every=10";
const char tally_alias_deleted[] = "it was deleted, so remove it";

/* clang-format off */
static const tally_alias aliases[] = {
    /* kind, preferred, owner, alias, stored name */
    {TALLY_ALIAS_FLAG, true,  NULL, "optimizer",                   "rule"},
    {TALLY_ALIAS_FLAG, false, NULL, "optimiser",                   "rule"},
    {TALLY_ALIAS_FLAG, false, NULL, "optim",                       "rule"},
    {TALLY_ALIAS_FLAG, false, NULL, "opt",                         "rule"},
    {TALLY_ALIAS_FLAG, true,  NULL, "lr",                          "rate"},
    {TALLY_ALIAS_FLAG, false, NULL, "learning_rate",               "rate"},
    {TALLY_ALIAS_FLAG, true,  NULL, "lr_scaling",                  "rate_scaling"},
    {TALLY_ALIAS_FLAG, true,  NULL, "lr_reference",                "rate_reference"},
    {TALLY_ALIAS_FLAG, false, NULL, "lr_schedule",                 "schedule"},
    {TALLY_ALIAS_FLAG, false, NULL, "lr_scheduler",                "schedule"},
    {TALLY_ALIAS_FLAG, false, NULL, "scheduler",                   "schedule"},
    {TALLY_ALIAS_FLAG, false, NULL, "warmup_steps",                "warmup"},
    {TALLY_ALIAS_FLAG, false, NULL, "weight_decay",                "rule.weight_decay"},
    {TALLY_ALIAS_FLAG, false, NULL, "wd",                          "rule.weight_decay"},
    {TALLY_ALIAS_FLAG, true,  NULL, "batch_size",                  "batch"},
    {TALLY_ALIAS_FLAG, true,  NULL, "global_batch_size",           "global_batch"},
    {TALLY_ALIAS_FLAG, false, NULL, "gradient_accumulation_steps", "accumulate"},
    {TALLY_ALIAS_FLAG, false, NULL, "num_epochs",                  "epochs"},
    {TALLY_ALIAS_FLAG, false, NULL, "num_train_epochs",            "epochs"},
    {TALLY_ALIAS_FLAG, false, NULL, "max_steps",                   "steps"},
    {TALLY_ALIAS_FLAG, false, NULL, "early_stopping",              "early_stop"},
    {TALLY_ALIAS_FLAG, false, NULL, "validation_split",            "validate"},
    {TALLY_ALIAS_FLAG, false, NULL, "val_split",                   "validate"},
    {TALLY_ALIAS_FLAG, false, NULL, "class_weight",                "class_weights"},
    {TALLY_ALIAS_FLAG, false, NULL, "grad_clip",                   "clip"},
    {TALLY_ALIAS_FLAG, false, NULL, "clip_grad_norm",              "clip"},
    {TALLY_ALIAS_FLAG, false, NULL, "max_grad_norm",               "clip"},
    {TALLY_ALIAS_FLAG, false, NULL, "dataset",                     "data"},
    {TALLY_ALIAS_FLAG, false, NULL, "label",                       "data.label"},
    {TALLY_ALIAS_FLAG, false, NULL, "target",                      "data.target"},
    {TALLY_ALIAS_FLAG, false, NULL, "edges",                       "data.edges"},
    {TALLY_ALIAS_FLAG, false, NULL, "test_data",                   "data.test"},
    {TALLY_ALIAS_FLAG, false, NULL, "validation_data",             "data.validation"},
    {TALLY_ALIAS_FLAG, false, NULL, "partition",                   "shards"},
    {TALLY_ALIAS_FLAG, false, NULL, "arch",                        "model"},
    {TALLY_ALIAS_FLAG, false, NULL, "quantize",                    "model.quantize"},
    {TALLY_ALIAS_FLAG, false, NULL, "criterion",                   "loss"},
    {TALLY_ALIAS_FLAG, true,  NULL, "precision",                   "compute"},
    {TALLY_ALIAS_FLAG, true,  NULL, "compression",                 "codec"},
    {TALLY_ALIAS_FLAG, false, NULL, "compressor",                  "codec"},
    {TALLY_ALIAS_FLAG, false, NULL, "outer_optimizer",             "outer"},
    {TALLY_ALIAS_FLAG, true,  NULL, "output",                      "out"},
    {TALLY_ALIAS_FLAG, false, NULL, "output_dir",                  "out"},
    {TALLY_ALIAS_FLAG, true,  NULL, "init_from",                   "start"},
    {TALLY_ALIAS_FLAG, true,  NULL, "snapshot_every",              "guard"},
    {TALLY_ALIAS_FLAG, true,  NULL, "stall_timeout",               "patience"},
    {TALLY_ALIAS_FLAG, true,  NULL, "check_finite_every",          "census"},
    {TALLY_ALIAS_FLAG, false, NULL, "log_interval",                "log_every"},
    {TALLY_ALIAS_FLAG, false, NULL, "logging_steps",               "log_every"},
    {TALLY_ALIAS_FLAG, false, NULL, "save_steps",                  "checkpoint_every"},
    {TALLY_ALIAS_FLAG, false, NULL, "eval_steps",                  "validate_every"},
    {TALLY_ALIAS_FLAG, false, NULL, "eval_interval",               "validate_every"},

    {TALLY_ALIAS_FLAG, false, NULL, "momentum",         .advice = "use --optimizer momentum:beta=0.9"},
    {TALLY_ALIAS_FLAG, false, NULL, "nesterov",         .advice = "use --optimizer nesterov"},
    {TALLY_ALIAS_FLAG, false, NULL, "hidden_size",      .advice = "use --model mlp:hidden=64x64"},
    {TALLY_ALIAS_FLAG, false, NULL, "resume_from_checkpoint", .advice = "use --resume RUN"},
    {TALLY_ALIAS_FLAG, false, NULL, "dropout",          .advice = "it is an option of the model, as in --model mlp:dropout=0.1"},
    {TALLY_ALIAS_FLAG, false, NULL, "max_length",       .advice = use_length},
    {TALLY_ALIAS_FLAG, false, NULL, "max_seq_length",   .advice = use_length},
    {TALLY_ALIAS_FLAG, false, NULL, "lora_r",           .advice = use_lora},
    {TALLY_ALIAS_FLAG, false, NULL, "lora_rank",        .advice = use_lora},
    {TALLY_ALIAS_FLAG, false, NULL, "lora_alpha",       .advice = use_lora},
    {TALLY_ALIAS_FLAG, false, NULL, "use_peft",         .advice = use_lora},
    {TALLY_ALIAS_FLAG, false, NULL, "bits",             .advice = use_quantization},
    {TALLY_ALIAS_FLAG, false, NULL, "load_in_8bit",     .advice = "use --quantize q8"},
    {TALLY_ALIAS_FLAG, false, NULL, "load_in_4bit",     .advice = "use --quantize q4"},
    {TALLY_ALIAS_FLAG, false, NULL, "model_name_or_path", .advice = "use --model DIR"},
    {TALLY_ALIAS_FLAG, false, NULL, "num_workers",      .advice = no_loaders},
    {TALLY_ALIAS_FLAG, false, NULL, "dataloader_num_workers", .advice = no_loaders},
    {TALLY_ALIAS_FLAG, false, NULL, "amp",              .advice = "use --precision bf16"},
    {TALLY_ALIAS_FLAG, false, NULL, "n",                .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "np",               .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "nproc",            .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "nproc_per_node",   .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "workers",          .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "world_size",       .advice = use_launch},
    {TALLY_ALIAS_FLAG, false, NULL, "device",           .advice = cpu_only},
    {TALLY_ALIAS_FLAG, false, NULL, "gpu",              .advice = cpu_only},
    {TALLY_ALIAS_FLAG, false, NULL, "gpus",             .advice = cpu_only},
    {TALLY_ALIAS_FLAG, false, NULL, "cuda",             .advice = cpu_only},
    {TALLY_ALIAS_FLAG, false, NULL, "plugin",           .advice = "only training needs a plug-in, and only --plugin on the command line loads one"},

    {TALLY_ALIAS_FAMILY, true,  NULL, "optimizer",   "rule"},
    {TALLY_ALIAS_FAMILY, false, NULL, "optimiser",   "rule"},
    {TALLY_ALIAS_FAMILY, true,  NULL, "compressor",  "codec"},
    {TALLY_ALIAS_FAMILY, false, NULL, "compression", "codec"},
    {TALLY_ALIAS_FAMILY, false, NULL, "dataset",     "data"},
    {TALLY_ALIAS_FAMILY, false, NULL, "partition",   "shards"},
    {TALLY_ALIAS_FAMILY, false, NULL, "scheduler",   "schedule"},

    {TALLY_ALIAS_MEMBER, true,  "data",        "images",      "pictures"},
    {TALLY_ALIAS_MEMBER, false, "data",        "mnist",       .advice = "tally get-data mnist downloads it; then give its folder to --data"},
    {TALLY_ALIAS_MEMBER, true,  "shards",      "iid",         "dealt"},
    {TALLY_ALIAS_MEMBER, false, "model",       "linear",      "softmax"},
    {TALLY_ALIAS_MEMBER, false, "model",       "gpt",         "transformer"},
    {TALLY_ALIAS_MEMBER, true,  "loss",        "mse",         "squared"},
    {TALLY_ALIAS_MEMBER, false, "loss",        "MSELoss",     .advice = "use mse"},
    {TALLY_ALIAS_MEMBER, false, "loss",        "CrossEntropyLoss",  .advice = "use cross_entropy"},
    {TALLY_ALIAS_MEMBER, false, "schedule",    "CosineAnnealingLR", .advice = "use cosine"},
    {TALLY_ALIAS_MEMBER, false, "schedule",    "StepLR",      .advice = "use step"},
    {TALLY_ALIAS_MEMBER, false, "precision",   "fp32",        "float"},
    {TALLY_ALIAS_MEMBER, false, "precision",   "bfloat16",    .advice = "use bf16"},
    {TALLY_ALIAS_MEMBER, false, "precision",   "float16",     .advice = "use fp16"},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "ddp",         .advice = use_allreduce},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "signsgd",     .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "sign_sgd",    .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "sign",        .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "signum",      .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "majority_vote", .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "majority",    .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "1bit",        .advice = use_vote},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "parameter_server", .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "param_server", .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "ps",          .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "server",      .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "asgd",        .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "async_sgd",   .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "asynchronous", .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "downpour",    .advice = use_server},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "admm",        .advice = use_admm},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "pdadmm_q",    .advice = use_admm},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "pdadmm_g_q",  .advice = use_admm},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "layer_parallel", .advice = use_admm},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "sync",        .advice = use_allreduce},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "synchronous", .advice = use_allreduce},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "data_parallel", .advice = use_allreduce},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "ring",        .advice = use_allreduce},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "topk",        .advice = "use --compression topk:k=0.01"},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "local",       .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "local_sgd",   .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, false, "strategy",    "localsgd",    .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, false, "mix",         "local",       .advice = use_local_sgd},
    {TALLY_ALIAS_MEMBER, false, "codec",       "none",        "fp32"},
    {TALLY_ALIAS_MEMBER, false, "comm",        "virtual",     "hosted"},
    {TALLY_ALIAS_MEMBER, false, "trainer",     "synchronous", "lockstep"},
    {TALLY_ALIAS_MEMBER, true,  "environment", "cartpole",    "pole"},
    {TALLY_ALIAS_MEMBER, true,  "environment", "lqr",         "regulator"},

    /* The first that a member has counts.  As in PyTorch, weight decay is added to the
     * gradient (l2), except by AdamW and the others that decouple it by definition. */
    {TALLY_ALIAS_KEY, false, NULL,          "weight_decay",   "l2"},
    {TALLY_ALIAS_KEY, false, NULL,          "weight_decay",   "decay"},
    {TALLY_ALIAS_KEY, false, NULL,          "lr",             "rate"},
    {TALLY_ALIAS_KEY, false, NULL,          "lr",             .advice = use_lr},
    {TALLY_ALIAS_KEY, false, NULL,          "learning_rate",  .advice = use_lr},
    {TALLY_ALIAS_KEY, false, NULL,          "inner_lr",       "inner_rate"},
    {TALLY_ALIAS_KEY, false, NULL,          "eps",            "epsilon"},
    {TALLY_ALIAS_KEY, false, "adam",        "betas",          .advice = use_betas},
    {TALLY_ALIAS_KEY, false, "adamw",       "betas",          .advice = use_betas},
    {TALLY_ALIAS_KEY, false, "sim",         "bandwidth",      .advice = "use beta, in seconds per byte: 100 Mbit/s is beta=8e-8"},
    {TALLY_ALIAS_KEY, false, "sim",         "latency",        .advice = "use alpha, in seconds"},
    {TALLY_ALIAS_KEY, false, NULL,          "std",            "deviation"},
    {TALLY_ALIAS_KEY, false, NULL,          "color",          "colour"},
    {TALLY_ALIAS_KEY, false, "gather",      "error_feedback", "memory"},
    {TALLY_ALIAS_KEY, false, "sgd",         "momentum",       .advice = "use the optimizer momentum, as in momentum:beta=0.9"},
    {TALLY_ALIAS_KEY, false, "momentum",    "momentum",       "beta"},
    {TALLY_ALIAS_KEY, false, "nesterov",    "momentum",       "beta"},
    {TALLY_ALIAS_KEY, false, "signum",      "momentum",       "beta"},
    {TALLY_ALIAS_KEY, false, "csv",         "file",           "train"},
    {TALLY_ALIAS_KEY, false, "libsvm",      "file",           "train"},
    {TALLY_ALIAS_KEY, false, "mlp",         "quantize",       .advice = use_quantization},
    {TALLY_ALIAS_KEY, false, "gamlp",       "quantize",       .advice = use_quantization},
    {TALLY_ALIAS_KEY, false, "text",        "train",          "file"},
    {TALLY_ALIAS_KEY, false, "text",        "tokenizer",      "tokens"},
    {TALLY_ALIAS_KEY, false, "transformer", "context_length", "block"},
    {TALLY_ALIAS_KEY, false, "transformer", "block_size",     "block"},
    {TALLY_ALIAS_KEY, false, "transformer", "d_model",        "width"},

    /* Deleted options.  The migration drops these keys from stored runs. */
    {TALLY_ALIAS_FLAG, false, NULL,        "omit_node",  .advice = tally_alias_deleted},
    {TALLY_ALIAS_FLAG, false, NULL,        "own_links",  .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "sim",        "overheads",  .advice = tally_alias_deleted, .accepted = "1"},
    {TALLY_ALIAS_KEY, false, "sim",        "congestion", .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "label_flip", "rows",       .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "straggler",  "rows",       .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "admm",       "uneven",     .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "hosted",     "guard",      .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "hosted",     "patience",   .advice = tally_alias_deleted},
    {TALLY_ALIAS_KEY, false, "gather",     "table",      .advice = tally_alias_deleted},
};

/* clang-format on */

static const tally_alias *const aliases_end =
    aliases + sizeof aliases / sizeof *aliases;

static bool is_of(const tally_alias *a, tally_alias_kind kind, const char *owner)
{
    return a->kind == kind && (!a->owner || (owner && *a->owner == *owner &&
                                             strcmp(a->owner, owner) == 0));
}

const tally_alias *tally_alias_next(tally_alias_kind kind, const char *owner,
                                    const tally_alias *after)
{
    for (const tally_alias *a = after ? after + 1 : aliases; a < aliases_end; a++)
        if (is_of(a, kind, owner)) return a;
    return NULL;
}

bool tally_alias_matches(const char *name, const char *typed, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (!name[i] || (typed[i] != name[i] && !(typed[i] == '-' && name[i] == '_')))
            return false;
    return name[length] == '\0';
}

const char *tally_alias_truth(const char *typed)
{
    static const char *const words[] = {"true", "false", "yes", "no", "on", "off"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(typed, words[i]) == 0) return words[i % 2];
    return "";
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
    const size_t length = strlen(typed);
    char lower[64] = ""; /* papers write signSGD and ADMM */

    for (size_t i = 0; i < length && i + 1 < sizeof lower; i++)
        lower[i] = (char)tolower((unsigned char)typed[i]);
    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->advice && (tally_alias_matches(a->alias, typed, length) ||
                          tally_alias_matches(a->alias, lower, strlen(lower))))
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
    for (const tally_alias *a = aliases; a < aliases_end; a++)
        if (a->preferred && is_of(a, kind, owner) &&
            tally_alias_matches(a->name, name, length))
            return a->alias;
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
