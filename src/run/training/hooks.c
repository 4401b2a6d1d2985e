/* hooks.c — the list of functions that a run calls after each step.
 *
 * Trainers call run->after_step, and a program may wrap or replace that pointer.  The
 * library itself never does: it adds a hook. */

#include "run/training/hooks.h"

#include "run/internals.h"

void run_hooks_add(tally_run *run, step_hook *hook)
{
    step_hook **end = &run_internals_of(run)->hooks;

    while (*end)
        end = &(*end)->next;
    *end = hook;
}

void run_hooks_remove(tally_run *run, const step_hook *hook)
{
    step_hook **at = &run_internals_of(run)->hooks;

    while (*at && *at != hook)
        at = &(*at)->next;
    if (*at) *at = hook->next;
}

tally_status run_hooks_call(tally_run *run, const tally_score *score, double rate,
                            bool stop)
{
    const step_event event = {run, score, rate, stop};

    for (const step_hook *h = run_internals_of(run)->hooks; h; h = h->next)
        TALLY_TRY(h->call(h->context, &event));
    return TALLY_OK;
}
