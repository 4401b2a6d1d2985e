/* weighting.c — decides how much each sample counts in a gradient; train/batch.c applies that. */

#include "run/setup/weighting.h"

#include "data/sequences.h"
#include "data/shards.h"
#include "run/checkpoint/description.h"
#include "run/config/precedence.h"
#include "run/internals.h"
#include "run/training/subset.h"

enum { MAX_COUNTED_EXAMPLES = 1 << 16 };

static void count_tokens(const tally_run *run, batch_weighting *w)
{
    const sample_subset subset = run_subset(run, TALLY_TRAIN, MAX_COUNTED_EXAMPLES);
    double sum = 0, squares = 0;

    for (uint64_t i = 0; i < subset.count; i++) {
        const uint64_t row = run_subset_row(&subset, i);
        const double tokens =
            (double)tally_sequences_counted(run->f->source, TALLY_TRAIN, &row, 1);

        sum += tokens;
        squares += tokens * tokens;
    }
    if (!(sum > 0)) return;
    w->texts = run->f->source;
    w->mean_tokens = sum / (double)subset.count;
    w->token_variance = squares / (sum * w->mean_tokens) - 1;
}

/* Robust aggregates and estimators treat all workers alike by definition. */
static void choose_for_shards(const tally_run *run, batch_weighting *w)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    w->weighs_shards = w->is_of_dataset && !tally_selection_has(s, "aggregate") &&
                       !tally_selection_has(s, "estimator") &&
                       !tally_selection_has(s, "federated_rounds");
    w->mix_weighs_shards = tally_selection_has(s, "averaged_rounds");
}

tally_status run_choose_weighting(tally_run *run)
{
    batch_weighting *w = &run_internals_of(run)->weighting;

    if (!run->f->source || run->like) return TALLY_OK;
    w->is_of_dataset =
        run->options->recipe != RECIPE_FIXED || tally_sampler_order(&run->sampler);
    TALLY_TRY(tally_description_recall_flag(run->resume, run->comm,
                                            DATASET_OBJECTIVE_KEY, &w->is_of_dataset));
    if (tally_sequences_of(run->f->source)) count_tokens(run, w);
    if (tally_sampler_is_partitioned(&run->sampler)) choose_for_shards(run, w);
    return TALLY_OK;
}
