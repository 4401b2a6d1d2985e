/* rewards.c — logs the rewards and margins of preference pairs, under TRL's names.
 *
 * Every checkpoint logs and clears the sums of training, so a resume needs no state. */

#include "run/metrics/rewards.h"

#include "comm/collective/records/fold.h"
#include "model/loss/pairs.h"
#include "run/accounting.h"
#include "run/setup/reference.h"

#include <stdio.h>

static tally_status log_means(tally_run *run, tally_split split, pair_rewards *own)
{
    static const char *const splits[] = {
        [TALLY_TRAIN] = "train", [TALLY_VALIDATE] = "validate", [TALLY_TEST] = "test"};
    static const char *const names[] = {"chosen", "rejected", "margins", "accuracies"};
    double sum[] = {own->chosen, own->rejected, own->correct, own->count};
    char name[64];

    TALLY_TRY(tally_fold_doubles(run->crew, sum, 4));
    *own = (pair_rewards){0};
    const double chosen = sum[0], rejected = sum[1], correct = sum[2], count = sum[3];
    const double values[] = {chosen, rejected, chosen - rejected, correct};

    for (size_t i = 0; count > 0 && i < sizeof names / sizeof *names; i++) {
        snprintf(name, sizeof name, "%s/rewards/%s", splits[split], names[i]);
        TALLY_TRY(run_log(run, name, values[i] / count));
    }
    return TALLY_OK;
}

tally_status run_rewards_log_training(tally_run *run)
{
    net_pairs *p = run_pairs_of(run);

    return p ? log_means(run, TALLY_TRAIN, &p->trained) : TALLY_OK;
}

void run_rewards_begin_evaluation(tally_run *run)
{
    net_pairs *p = run_pairs_of(run);

    if (p) p->evaluated = (pair_rewards){0};
}

tally_status run_rewards_log_evaluation(tally_run *run, tally_split split)
{
    net_pairs *p = run_pairs_of(run);

    return p ? log_means(run, split, &p->evaluated) : TALLY_OK;
}
