/* cost.c — the time that a pipeline takes for a gradient, on ranks that are not there.
 *
 * It follows the passes of each stage in the order in which the stage runs them.  A pass
 * starts when the stage is free and its input has arrived.  A message of B bytes holds its
 * sender's link for B beta, and arrives alpha later.  The optimizer runs when all
 * stages have their gradient. */

#include "train/other/pipeline/cost.h"

#include "base/allocation.h"

#include <math.h>

typedef struct timeline {
    double now;
    size_t started, done;       /* forward and backward passes */
    double is_free;             /* when it can send again */
    double *inputs, *gradients; /* when each has arrived */
} timeline;

static double arrival(double now, tally_link_cost link, double bytes, double *is_free)
{
    *is_free = fmax(now, *is_free) + bytes * link.beta;
    return *is_free + link.alpha;
}

/* Runs the next pass of stage s; false if that waits for a neighbor, or if there is none. */
static bool advance(const pipeline_schedule *schedule, const stage_cost *stages,
                    timeline *all, size_t s, size_t count)
{
    const bool is_last = s + 1 == schedule->stages;
    timeline *t = &all[s];

    if (pipeline_goes_forward(pipeline_in_flight(schedule, s), count, t->started,
                              t->done)) {
        if (s > 0 && t[-1].started == t->started) return false;
        t->now = fmax(t->now, t->inputs[t->started]) + stages[s].forward;
        if (!is_last)
            t[1].inputs[t->started] =
                arrival(t->now, stages[s].link, stages[s].bytes, &t->is_free);
        t->started++;
        return true;
    }
    if (t->done == count || (!is_last && t[1].done == t->done)) return false;
    t->now = fmax(t->now, t->gradients[t->done]) + stages[s].backward;
    if (s > 0)
        t[-1].gradients[t->done] =
            arrival(t->now, stages[s - 1].link, stages[s - 1].bytes, &t->is_free);
    t->done++;
    return true;
}

static double simulate(const pipeline_schedule *schedule, const stage_cost *stages,
                       timeline *all, size_t count)
{
    double end = 0, update = 0;

    for (size_t s = 1; s < schedule->stages; s++)
        if (stages[s].tied_bytes > 0)
            all[s].now =
                arrival(0, stages[s - 1].link, stages[s].tied_bytes, &all->is_free);
    while (all->done < count)
        for (size_t s = 0; s < schedule->stages; s++)
            while (advance(schedule, stages, all, s, count)) {
            }
    for (size_t s = 0; s < schedule->stages; s++) {
        if (stages[s].tied_bytes > 0)
            all[s].now = arrival(all[s].now, stages[s - 1].link, stages[s].tied_bytes,
                                 &all[s].is_free);
        end = fmax(end, all[s].now);
        update = fmax(update, stages[s].update);
    }
    return end + update;
}

tally_status pipeline_step_seconds(const pipeline_schedule *schedule,
                                   const stage_cost *stages, size_t count,
                                   double *seconds)
{
    TALLY_SCOPED_ARENA arena = {0};
    timeline *all = tally_arena_allocate(&arena, schedule->stages, sizeof *all);
    double *times =
        tally_arena_allocate(&arena, 2 * schedule->stages * count, sizeof *times);

    TALLY_TRY(tally_arena_check(&arena, "%zu micro-batches", count));
    for (size_t s = 0; s < schedule->stages; s++)
        all[s] = (timeline){.inputs = times + 2 * s * count,
                            .gradients = times + (2 * s + 1) * count};
    *seconds = simulate(schedule, stages, all, count);
    return TALLY_OK;
}
