/* sparse.c — whether a run on sparse features updates only the rows that a batch touches. */

#include "run/setup/sparse.h"

#include "model/sparse/working_set.h"
#include "plan/exchange/rows.h"
#include "run/rows/sharded_table.h"
#include "train/common/learner/learner.h"
#include "train/common/observer.h"

#include <math.h>

tally_status run_choose_row_updates(tally_run *run)
{
    run->learner->updates_rows =
        tally_net_table(run->f) && !plan_find_row_obstacle(run->options);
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
    const char *obstacle = plan_find_row_obstacle(run->options);

    if (!obstacle)
        obstacle = has_table ? "frozen tensors or loss scaling" : "a dense first layer";
    run_warn(
        run,
        "with %s, each step processes the weights of all %.0f features (%.1f MB), although a %s uses at most about %.0f",
        obstacle, features, 1e-6 * (double)run->f->layout.length * sizeof(tally_real),
        has_table ? "batch" : "sample", used);
}
