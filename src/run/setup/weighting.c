/* weighting.c — decides how much each sample counts in a gradient; train/common/batch.c applies that. */

#include "comm/collective/records/fold.h"
#include "data/sequences.h"
#include "data/shards.h"
#include "plan/request/settings.h"
#include "run/internals.h"
#include "run/setup/setup.h"
#include "run/training/subset.h"
#include "train/common/balance/token_balance.h"

enum { MAX_COUNTED_EXAMPLES = 1 << 16, MAX_COUNTED_PER_RANK = 1 << 12 };

typedef struct token_counts {
    double examples, sum, squares;
} token_counts;

/* In block order each rank has counted a subset of its own share, which has so many examples. */
static tally_status add_other_ranks(tally_comm *c, uint64_t share, token_counts *t)
{
    const double scale = t->examples > 0 ? (double)share / t->examples : 0;
    double sums[] = {(double)share, scale * t->sum, scale * t->squares};

    TALLY_TRY(tally_fold_doubles(c, sums, 3));
    *t = (token_counts){sums[0], sums[1], sums[2]};
    return TALLY_OK;
}

static tally_status count_tokens(const tally_run *run, batch_weighting *w)
{
    const bool in_blocks = tally_sampler_order(&run->sampler);
    const sample_subset subset = run_subset(
        run, TALLY_TRAIN, in_blocks ? MAX_COUNTED_PER_RANK : MAX_COUNTED_EXAMPLES);
    token_counts t = {.examples = (double)subset.count};

    for (uint64_t i = 0; i < subset.count; i++) {
        const uint64_t row = run_subset_row(&subset, i);
        const double tokens =
            (double)tally_sequences_counted(run->f->source, TALLY_TRAIN, &row, 1);

        t.sum += tokens;
        t.squares += tokens * tokens;
    }
    if (in_blocks) TALLY_TRY(add_other_ranks(run->comm, subset.total, &t));
    if (!(t.sum > 0)) return TALLY_OK;
    w->texts = run->f->source;
    w->mean_tokens = t.sum / t.examples;
    w->token_variance = t.squares / (t.sum * w->mean_tokens) - 1;
    return TALLY_OK;
}

/* Robust aggregates and estimators treat all workers alike by definition. */
static void choose_for_shards(const tally_run *run, batch_weighting *w)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    w->weighs_shards = (!tally_selection_has(s, "aggregate") ||
                        tally_selection_has(s, "signs_only")) &&
                       !tally_selection_has(s, "estimator") &&
                       !tally_selection_has(s, "federated_rounds");
    w->weighs_updates = w->weighs_shards && tally_selection_has(s, "weighted_updates");
    w->mix_weighs_shards =
        w->weighs_updates || tally_selection_has(s, "averaged_rounds");
}

tally_status run_choose_weighting(tally_run *run)
{
    batch_weighting *w = &run_internals_of(run)->weighting;

    if (!run->f->source || run->like) return TALLY_OK;
    run->learner->balances_tokens = token_balance_suits(&run->source);

    if (tally_sequences_of(run->f->source)) TALLY_TRY(count_tokens(run, w));
    if (tally_sampler_is_partitioned(&run->sampler)) choose_for_shards(run, w);
    return TALLY_OK;
}
