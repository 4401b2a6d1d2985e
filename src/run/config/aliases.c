/* aliases.c — our options by the names that other programs have for them. */

#include "run/config/aliases.h"

#include <stdio.h>

typedef struct word {
    const char *theirs, *ours, *such; /* ours NULL: such is the whole advice */
} word;

static const char launcher[] = "ranks are started by tally launch -n 4 train ...";
static const char processors[] = "training runs on processors, not on graphics cards";

static const word words[] = {
    {"lr",                          "rate",             "0.01"         },
    {"learning_rate",               "rate",             "0.01"         },
    {"eta",                         "rate",             "0.01"         },
    {"batch_size",                  "batch",            "64"           },
    {"bs",                          "batch",            "64"           },
    {"optimizer",                   "rule",             "adam"         },
    {"optimiser",                   "rule",             "adam"         },
    {"optim",                       "rule",             "adam"         },
    {"opt",                         "rule",             "adam"         },
    {"momentum",                    "rule.beta",        "0.9"          },
    {"weight_decay",                "rule.decay",       "1e-4"         },
    {"wd",                          "rule.decay",       "1e-4"         },
    {"lr_scheduler",                "schedule",         "cosine"       },
    {"lr_schedule",                 "schedule",         "cosine"       },
    {"scheduler",                   "schedule",         "cosine"       },
    {"warmup_steps",                "warmup",           "100"          },
    {"num_epochs",                  "epochs",           "20"           },
    {"num_train_epochs",            "epochs",           "20"           },
    {"max_steps",                   "steps",            "1000"         },
    {"iterations",                  "steps",            "1000"         },
    {"gradient_accumulation_steps", "accumulate",       "4"            },
    {"grad_clip",                   "clip",             "norm:max=1"   },
    {"clip_grad_norm",              "clip",             "norm:max=1"   },
    {"max_grad_norm",               "clip",             "norm:max=1"   },
    {"criterion",                   "loss",             "cross_entropy"},
    {"arch",                        "model",            "mlp:hidden=64"},
    {"net",                         "model",            "mlp:hidden=64"},
    {"hidden_size",                 "model.hidden",     "64x64"        },
    {"dataset",                     "data",             "digits"       },
    {"validation_split",            "validate",         "200 (rows)"   },
    {"val_split",                   "validate",         "200 (rows)"   },
    {"early_stopping",              "early-stop",       "5 (epochs)"   },
    {"output_dir",                  "out",              "runs/a"       },
    {"save_dir",                    "out",              "runs/a"       },
    {"log_dir",                     "out",              "runs/a"       },
    {"log_interval",                "log-every",        "100"          },
    {"logging_steps",               "log-every",        "100"          },
    {"save_steps",                  "checkpoint-every", "100"          },
    {"resume_from_checkpoint",      "resume",           "runs/a"       },
    {"ranks",                       NULL,               launcher       },
    {"np",                          NULL,               launcher       },
    {"nproc",                       NULL,               launcher       },
    {"nproc_per_node",              NULL,               launcher       },
    {"workers",                     NULL,               launcher       },
    {"world_size",                  NULL,               launcher       },
    {"device",                      NULL,               processors     },
    {"gpu",                         NULL,               processors     },
    {"gpus",                        NULL,               processors     },
    {"cuda",                        NULL,               processors     },
};

/* '-' is '_'. */
static bool is_same(const char *name, const char *theirs)
{
    while (*name && (*name == '-' ? '_' : *name) == *theirs) {
        name++;
        theirs++;
    }
    return *name == '\0' && *theirs == '\0';
}

bool tally_elsewhere(const char *name, const char *dashes, char *text, size_t most)
{
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!is_same(name, words[i].theirs)) continue;
        if (words[i].ours)
            snprintf(text, most, "here it is %s%s, such as %s", dashes, words[i].ours,
                     words[i].such);
        else
            snprintf(text, most, "%s", words[i].such);
        return true;
    }
    return false;
}
