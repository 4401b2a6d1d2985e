/* suggestion.c — the last line of a run that has mostly waited for the network. */

#include "plan/method/auto_options.h"
#include "run/auto/auto.h"
#include "run/auto/forecast.h"
#include "train/common/observer.h"

#include <math.h>

/* Waiting for a slower or lost rank does not count, where the trainer can tell the two apart. */
static double waiting_share(const tally_run *run)
{
    const tally_tale *servers = run->result.tale;
    const tally_spent *s = &run->spent;
    double waiting = 0, computing = 0;

    if (!servers)
        return (isnan(s->wire) ? s->exchange - s->encode - s->decode : s->wire) /
               s->steps;
    if (servers->lost || servers->returned)
        return 0; /* waits include --stall-timeout */
    for (size_t i = 0; i < servers->count; i++) {
        waiting += servers->worker[i].waiting;
        computing += servers->worker[i].computing;
    }
    return waiting / (waiting + computing);
}

/* What a pipeline waits for between its stages is not the strategy's to change. */
static bool has_replicas_on_other_hosts(const tally_run *run)
{
    return (uint64_t)run->comm->nodes > run->options->pipeline;
}

void auto_suggest(const tally_run *run, const settings *given)
{
    const double share = waiting_share(run);
    char fixed[AUTO_FLAGS_MAX] = "";

    if (!(share > 0.5) || !has_replicas_on_other_hosts(run) ||
        auto_choice_of(run)->flags[0])
        return;
    const bool replaces = !run->resume && auto_fixed_flags(given, fixed, sizeof fixed);

    run_say(run,
            "%.0f %% of the training time was spent waiting for the network; try %s"
            "--strategy auto%s%s",
            100 * share, run->resume ? "a new run with " : "",
            replaces ? " without " : "", fixed);
}
