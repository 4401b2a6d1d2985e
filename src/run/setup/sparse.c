/* sparse.c — whether a run on sparse features updates only the rows that a batch touches. */

#include "run/setup/sparse.h"

#include "model/sparse/working_set.h"
#include "optim/clip/clip.h"
#include "optim/rows/row_update.h"
#include "run/config/precedence.h"
#include "run/rows/sharded_table.h"
#include "train/learner/learner.h"
#include "train/observer.h"

#include <math.h>

/* What needs the dense gradient; NULL if nothing does. */
static const char *find_obstacle(const tally_run *run)
{
    static const struct {
        const char *option, *phrase;
    } dense[] = {
        {"mix",       "model averaging"},
        {"codec",     "--compression"  },
        {"aggregate", "--aggregate"    },
        {"attack",    "--attack"       },
        {"prox",      "--prox"         },
        {"penalty",   "--penalty"      },
        {"estimator", "--estimator"    },
        {"adversary", "--adversary"    },
        {"augment",   "--augment"      },
        {"task",      "--task"         },
        {"zero",      "--zero"         },
        {"pipeline",  "a pipeline"     },
    };

    const tally_selection *s = &((const settings *)run->config)->selection;

    if (!tally_selection_has(s, "synchronous")) return "this training method";
    for (size_t i = 0; i < sizeof dense / sizeof *dense; i++)
        if (tally_selection_has(s, dense[i].option)) return dense[i].phrase;
    if (!tally_layout_table(&run->f->layout)) return "a dense first layer";
    if (!tally_net_table(run->f)) return "frozen tensors or loss scaling";
    if (!tally_rule_updates_rows(&run->rule))
        return "an optimizer other than sgd, adagrad, adam, adamw or signum";
    if (run->clip.ops && !tally_clip_steps_of(&run->clip)) return "this --clip";
    return tally_selection_has(s, "row_exchange") ? NULL : "this --exchange";
}

tally_status run_choose_row_updates(tally_run *run)
{
    run->learner->updates_rows = tally_net_table(run->f) && !find_obstacle(run);
    if (!run->learner->updates_rows) return TALLY_OK;
    return tally_layout_without_table(&run->f->layout, &run->learner->dense);
}

const tally_layout *run_exchanged_layout(const tally_run *run)
{
    return run->learner->updates_rows ? &run->learner->dense : &run->f->layout;
}

void run_warn_of_dense_steps(const tally_run *run)
{
    enum { MIN_RATIO = 4, MIN_FEATURES = 1000 };

    const tally_sparse_source *sparse = tally_sparse_source_of(&run->source);

    if (!sparse || run->like || run->objective || run->learner->updates_rows ||
        run_has_sharded_table(run))
        return;
    const double features = (double)run->source.features;
    const bool has_table = tally_layout_table(&run->f->layout) != NULL;
    const double used = ceil(fmax(sparse->mean_entries, 1) *
                             (has_table ? (double)run->sampler.batch : 1));

    if (features < fmax(MIN_RATIO * used, MIN_FEATURES)) return;
    run_warn(
        run,
        "with %s, each step processes the weights of all %.0f features (%.1f MB), although a %s uses at most about %.0f",
        find_obstacle(run), features,
        1e-6 * (double)run->f->layout.length * sizeof(tally_real),
        has_table ? "batch" : "sample", used);
}
