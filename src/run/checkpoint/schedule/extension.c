/* extension.c — advice on the learning rate of a run that is resumed with more steps.
 *
 * The advice is a constant rate: the last one, or a tenth of the peak if the last one is too small
 * to learn.  That is judged against the mean of the schedule, since the inverse square root is
 * meant to stay far below its peak. */

#include "run/checkpoint/schedule/extension.h"

#include "optim/schedule/schedule.h"
#include "run/checkpoint/description.h"
#include "train/common/learner/learner.h"
#include "train/common/observer.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

static const double min_fraction_of_mean = 0.02, advised_fraction_of_peak = 0.1;

static double mean_rate(const tally_schedule *s, uint64_t steps)
{
    enum { POINTS = 100 };

    double sum = 0;

    for (uint64_t i = 0; i < POINTS; i++)
        sum += tally_schedule_rate(s, steps * (2 * i + 1) / POINTS / 2);
    return sum / POINTS;
}

/* The stored --lr; 0 if the user has chosen another schedule, and so needs no advice. */
static double stored_rate(const tally_run *run)
{
    json_auto_t *stored = NULL;

    if (tally_description_find(&stored, run->resume)) return 0;
    if (strcmp(tally_description_option(stored, "schedule"), run->options->schedule) !=
        0)
        return 0;
    /* The rate of another optimizer cannot be compared. */
    return run->learner->optimizer_start == run->step
               ? run->options->rate
               : strtod(tally_description_option(stored, "rate"), NULL);
}

tally_status extension_warn(const tally_run *run)
{
    const tally_config *o = run->options;
    const double peak = run->schedule.rate;
    tally_schedule previous;

    if (run->comm->rank != 0 || run->step == 0 || run->step >= run->steps ||
        run->planned >= run->steps || run->step > run->planned ||
        o->warmup > run->planned || !(peak > 0))
        return TALLY_OK;
    /* --lr is the peak before it is scaled with the batch size. */
    const double scale = peak / o->rate, earlier_peak = scale * stored_rate(run);

    if (!(earlier_peak > 0)) return TALLY_OK;
    TALLY_TRY(tally_schedule_open(&previous, o->schedule, earlier_peak, o->warmup,
                                  run->planned));
    const double now = tally_schedule_rate(&run->schedule, run->step),
                 before = tally_schedule_rate(&previous, run->step - 1),
                 min_rate = min_fraction_of_mean * mean_rate(&previous, run->step);
    const double advised =
        before >= min_rate ? before / scale : advised_fraction_of_peak * o->rate;

    tally_schedule_close(&previous);
    if (now < min_rate)
        run_warn(
            run,
            "the schedule has lowered the learning rate from %.3g to %.3g, so the added "
            "steps learn almost nothing; add --schedule constant --lr %.3g",
            peak, now, advised);
    else if (now > 2 * before * fmax(1, peak / earlier_peak)) /* not by a higher --lr */
        run_warn(
            run,
            "the schedule now ends at step %" PRIu64 ", not %" PRIu64
            ": the learning rate rises again, from %.3g to %.3g, so the loss may rise "
            "before it falls; for a low constant rate instead, add --schedule constant "
            "--lr %.3g",
            run->steps, run->planned, before, now, advised);
    return TALLY_OK;
}
