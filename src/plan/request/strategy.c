/* strategy.c — strategies: named rows of choices.
 *
 *     name        trainer     exchange     rule         rate
 *     allreduce   lockstep    allreduce    as it is     as it is
 *     vote        lockstep    vote         signum       0.001; the recipe prefers vote_adamw
 *     powersgd    lockstep    powersgd     as it is     as it is
 *     diloco      lockstep    allreduce    as it is     as it is; local steps, see below
 *     sparseloco  lockstep    gather       as it is     as it is; likewise
 *     async       server      -            sgd          as it is
 *     pdadmm      admm        -            -            -
 *     dladmm      admm        -            -            -
 *     mdlam       admm        -            -            -
 *     altmin      admm        -            -            -
 *     layerwise   layerwise   -            -            as the trainer implies
 *     auto        chosen when the run opens: run/auto
 *
 * Whatever the user sets by its own name (--rule lion) wins over the row; see settings.h.
 * A strategy has no options of its own: those of its members do. */

#include "plan/request/settings.h"

#include <string.h>

static const tally_strategy_ops automatic = {
    .about =
        {.name = "auto",
                .brief =
             "measures the links and a few steps, and chooses the method, batch size, "
             "optimizer and hosts that end soonest", .paper = "",
                .brings = "provides automatic_strategy"},
};

static const tally_strategy_ops allreduce = {
    .about = {.name = "allreduce",
              .brief = "synchronous data parallelism with a full-precision all-reduce",
              .paper = "Goyal et al. 2017, arXiv:1706.02677"},
    .trainer = "lockstep",
    .exchange = "allreduce",
};

static const tally_strategy_ops vote = {
    .about = {.name = "vote",
              .brief = "signSGD with majority vote: 1 bit per coordinate",
              .paper = "Bernstein et al. 2019, arXiv:1810.05291",
              .brings = "provides adapted_vote"},
    .trainer = "lockstep",
    .exchange = "vote",
    .rule = "signum",
    .rate = "0.001",
};

static const tally_strategy_ops powersgd = {
    .about = {.name = "powersgd",
              .brief = "PowerSGD: all-reduce of low-rank gradient factors",
              .paper = "Vogels et al. 2019, arXiv:1905.13727"},
    .trainer = "lockstep",
    .exchange = "powersgd",
};

static const tally_strategy_ops diloco = {
    .about = {.name = "diloco",
              .brief = "DiLoCo: local steps, and Nesterov momentum on their mean",
              .paper = "Douillard et al. 2023, arXiv:2311.08105"},
    .trainer = "lockstep",
    .exchange = "allreduce",
};

static const tally_strategy_ops sparseloco = {
    .about = {.name = "sparseloco",
              .brief = "SparseLoCo: local steps, and sparse 2-bit updates with error "
                       "feedback", .paper = "Sarfi et al. 2025, arXiv:2508.15706"},
    .trainer = "lockstep",
    .exchange = "gather:decay=0.98",
};

#define DILOCO_MIX "outer:every=30,rate=0.7"
#define SPARSELOCO_MIX                                                                 \
    "streaming:every=5,fragments=1,overlap=2,merge=carry,residual=0.5,rate=1.5"

/* What a strategy sets beside the fields of the public struct. */
static const struct {
    const tally_strategy_ops *strategy;
    const char *option, *value;
} settings_of[] = {
    {&diloco,     "mix",   DILOCO_MIX           },
    {&diloco,     "outer", "nesterov:beta=0.9"  },
    {&sparseloco, "mix",   SPARSELOCO_MIX       },
    {&sparseloco, "codec", "chunk_topk:k=0.0144"},
};

static const tally_strategy_ops async = {
    .about = {.name = "async",
              .brief = "asynchronous SGD with a parameter server",
              .paper = "Dean et al. 2012, Large Scale Distributed Deep Networks",
              .brings = "provides fitted_server"},
    .trainer = "server",
    .rule = "sgd", /* staleness acts as momentum: arXiv:1605.09774 */
};

static const tally_strategy_ops pdadmm = {
    .about =
        {.name = "pdadmm",
                .brief =
             "layer-parallel ADMM: layers are spread over ranks and updated at once", .paper = "Wang et al. 2021, arXiv:2105.09837"},
    .trainer = "admm",
};

static const tally_strategy_ops dladmm = {
    .about = {.name = "dladmm",
              .brief = "ADMM with a backward and a forward sweep over the layers",
              .paper = "Wang et al. 2019, arXiv:1905.13611"},
    .trainer = "admm:method=dladmm",
};

static const tally_strategy_ops mdlam = {
    .about = {.name = "mdlam",
              .brief = "accelerated alternating minimization with box constraints",
              .paper = "Wang et al. 2018, arXiv:1811.04187"},
    .trainer = "admm:method=mdlam",
};

static const tally_strategy_ops altmin = {
    .about = {.name = "altmin",
              .brief = "plain alternating minimization over the layers' variables",
              .paper = "Zeng et al. 2019, arXiv:1803.00225"},
    .trainer = "admm:method=altmin",
};

static const tally_strategy_ops layerwise = {
    .about = {.name = "layerwise",
              .brief = "delayed pipelined backpropagation with 4-bit messages",
              .paper = "after Frerix et al. 2018, arXiv:1706.04638"},
    .trainer = "layerwise",
};

static const tally_about *const members[] = {&allreduce.about,
                                             &vote.about,
                                             &powersgd.about,
                                             &diloco.about,
                                             &sparseloco.about,
                                             &async.about,
                                             &pdadmm.about,
                                             &dladmm.about,
                                             &mdlam.about,
                                             &altmin.about,
                                             &layerwise.about,
                                             &automatic.about,
                                             NULL};

const tally_family tally_strategy_family = {
    .name = "strategy",
    .flag = "--strategy",
    .brief = "preset for distributed training",
    .members = members,
};

const char *const tally_strategy_options[] = {"trainer", "mix",  "outer", "exchange",
                                              "codec",   "rule", "rate",  NULL};

const char *tally_strategy_value(const tally_about *strategy, const char *option)
{
    const tally_strategy_ops *row = (const void *)strategy;

    if (strcmp(option, "trainer") == 0) return row->trainer;
    if (strcmp(option, "exchange") == 0) return row->exchange;
    if (strcmp(option, "rule") == 0) return row->rule;
    if (strcmp(option, "rate") == 0) return row->rate;
    for (size_t i = 0; i < sizeof settings_of / sizeof *settings_of; i++)
        if (settings_of[i].strategy == row &&
            strcmp(settings_of[i].option, option) == 0)
            return settings_of[i].value;
    return NULL;
}
