/* batch_split.c — whether a run divides the texts of a global batch by their tokens. */

#include "run/balance/batch_split.h"

#include "run/checkpoint/description.h"
#include "run/plan/mode.h"
#include "train/balance/token_balance.h"
#include "train/learner/learner.h"

static tally_status read_stored(const char *folder, bool *is_on)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, folder));
    if (description)
        *is_on = json_is_true(json_object_get(description, BALANCE_TOKENS_KEY));
    return TALLY_OK;
}

/* Rank 0 decides, since ranks that disagreed would train on some texts twice. */
tally_status run_choose_batch_split(tally_run *run)
{
    bool *is_on = &run->learner->balances_tokens;
    tally_comm *c = run->comm;

    if (!run->f->source || !token_balance_suits(&run->source)) return TALLY_OK;
    *is_on = run->options->recipe != RECIPE_FIXED;
    if (!run->resume) return TALLY_OK;
    TALLY_TRY(
        tally_agree(c, c->rank == 0 ? read_stored(run->resume, is_on) : TALLY_OK));
    return tally_broadcast(c, 0, is_on, sizeof *is_on);
}
