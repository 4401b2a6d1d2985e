/* batch_split.c — whether a run divides the texts of a global batch by their tokens. */

#include "run/balance/batch_split.h"

#include "run/checkpoint/description.h"
#include "run/plan/mode.h"
#include "train/balance/token_balance.h"
#include "train/learner/learner.h"

tally_status run_choose_batch_split(tally_run *run)
{
    bool *is_on = &run->learner->balances_tokens;

    if (!run->f->source || !token_balance_suits(&run->source)) return TALLY_OK;
    *is_on = run->options->recipe != RECIPE_FIXED;
    return tally_description_recall_flag(run->resume, run->comm, BALANCE_TOKENS_KEY,
                                         is_on);
}
