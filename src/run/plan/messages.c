/* messages.c — the recipe's rules for the messages of a synchronous run. */

#include "run/plan/messages.h"

#include "run/auto/options.h"

#include <math.h>
#include <string.h>

/* --strategy auto chooses its own messages. */
static bool applies(const tally_run *run)
{
    const settings *s = run->config;

    return (s->recipe.derives || s->recipe.limits_batch) && !auto_is_requested(run) &&
           tally_selection_has(&s->selection, "synchronous") &&
           !tally_selection_has(&s->selection, "mix");
}

static bool averages_halves(const tally_selection *s)
{
    return tally_selection_has(s, "half_precision") &&
           !tally_selection_has(s, "aggregate");
}

/* Only where no result depends on the buckets. */
static bool sizes_buckets(const tally_selection *s)
{
    return (averages_halves(s) || (!tally_selection_has(s, "exchange") &&
                                   !tally_selection_has(s, "exchange.*"))) &&
           !tally_selection_has(s, "zero") && !tally_selection_has(s, "pipeline") &&
           !tally_selection_has(s, "attack");
}

bool recipe_messages_set(const tally_run *run, const char *option)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    if (strcmp(option, "bucket") == 0) return applies(run) && sizes_buckets(s);
    return strcmp(option, "exchange") == 0 && applies(run) && averages_halves(s) &&
           !tally_selection_has(s, "exchange.form");
}

/* All buckets but the last travel during the backward pass, and each message costs CPU time.  A
 * compressed bucket is a message to every rank. */
static void set_bucket(recipe_job *j)
{
    enum { BUCKETS = 8, MIN_KIB = 64, MIN_KIB_PER_RANK = 24 };

    const double min = fmax(
        MIN_KIB, averages_halves(j->selection) ? MIN_KIB_PER_RANK * j->workers : 0);
    const double kib =
        fmax(recipe_model_of(j).weights * sizeof(tally_real) / 1024 / BUCKETS, min);

    if (kib < recipe_get(j, "bucket"))
        recipe_set(j, "bucket", kib, "1 / %d of the model, and at least %.0f KiB",
                   BUCKETS, min);
}

/* Two ranks send each other their whole message, and need no reply. */
void recipe_choose_messages(recipe_job *j)
{
    if (j->workers > 2 && recipe_messages_set(j->run, "exchange"))
        recipe_choose(j, "exchange.back", "coded", "the sums return in 16 bits too");
    if (j->run->comm->nodes > 1 && recipe_messages_set(j->run, "bucket")) set_bucket(j);
}
