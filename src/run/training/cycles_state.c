/* cycles_state.c — what the choice among cycles means for saving and resuming a run. */

#include "run/training/cycles_state.h"

#include "run/plan/request.h"

/* A length that a later command gives is kept, also by the commands after that one. */
void cycles_resume(tally_run *run)
{
    if (!state_of(run)->count) return;
    if (get(run, LIMIT) != limit_of(run) || request_overrides(run->config, "epochs") ||
        request_overrides(run->config, "steps"))
        set(run, LIMIT, 0);
    else if (get(run, LAST_STEP))
        run->steps = get(run, LAST_STEP);
    if (get(run, LAST_STEP) == run->step && get(run, BEST_STEP) < run->step)
        run_internals_of(run)->chosen.end_step = run->step;
}
