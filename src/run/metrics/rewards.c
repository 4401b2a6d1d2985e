/* rewards.c — logs the rewards and margins of preference pairs, under TRL's names.
 *
 * Every checkpoint logs and clears the sums of training, so a resume needs no state. */

#include "run/metrics/rewards.h"

#include "comm/collective/records/fold.h"
#include "model/loss/pairs.h"
#include "run/accounting.h"
#include "run/setup/reference.h"

#include <stdio.h>

static void add_rewards(const void *context, void *to, const void *record)
{
    pair_rewards *sum = to;
    const pair_rewards *r = record;

    (void)context;
    sum->chosen += r->chosen;
    sum->rejected += r->rejected;
    sum->correct += r->correct;
    sum->count += r->count;
}

static tally_status log_means(tally_run *run, tally_split split, pair_rewards *own)
{
    static const char *const splits[] = {
        [TALLY_TRAIN] = "train", [TALLY_VALIDATE] = "validate", [TALLY_TEST] = "test"};
    static const char *const names[] = {"chosen", "rejected", "margins", "accuracies"};
    pair_rewards sum = *own;
    char name[64];

    TALLY_TRY(tally_fold_record(run->crew, &sum, sizeof sum, add_rewards, NULL));
    *own = (pair_rewards){0};
    const double values[] = {sum.chosen, sum.rejected, sum.chosen - sum.rejected,
                             sum.correct};

    for (size_t i = 0; sum.count > 0 && i < sizeof names / sizeof *names; i++) {
        snprintf(name, sizeof name, "%s/rewards/%s", splits[split], names[i]);
        TALLY_TRY(run_log(run, name, values[i] / sum.count));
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
