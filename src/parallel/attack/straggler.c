/* straggler.c — honest, but late.
 *
 *     with probability `chance` a rank speaks later, by
 *         seconds + (factor - 1) (what it computed for the gradient)
 *
 * Simulated ranks are charged the time on their virtual clock, others sleep.  What a
 * rank computed for is what was declared of simulated ranks, and processor time of
 * others, so that it is not the longer for sharing a core; with --trainer.nap, which
 * stands for computing, that as well. */

#include "comm/transport/sim/sim.h"
#include "kernels/random/random.h"
#include "parallel/attack/attack.h"

#include <math.h>
#include <stddef.h>

typedef struct straggler {
    attack_ranks ranks;
    double seconds, factor, chance, from, until, period;
    /* No options: a tally_attack has no place for state that checkpoints omit. */
    bool has_started;
    double start; /* of the first gradient */
} straggler;

static const tally_option options[] = {
    TALLY_LIARS(straggler),
    TALLY_OPTION(REAL, straggler, seconds, NULL, "[0, 3600]",
                 "delay in seconds; 0.01 unless this or factor is given"),
    TALLY_OPTION(REAL, straggler, factor, "1", "[1, 1e6]",
                 "slowdown: factor on the time of a gradient"),
    TALLY_OPTION(REAL, straggler, chance, "1", "[0, 1]",
                 "probability that a step is delayed"),
    TALLY_OPTION(REAL, straggler, from, "0", "[0, inf)",
                 "seconds after the first step at which the delays begin"),
    TALLY_OPTION(REAL, straggler, until, NULL, "(0, inf)",
                 "seconds after the first step at which they end; default: never"),
    TALLY_OPTION(REAL, straggler, period, NULL, "(0, inf)",
                 "seconds after which that window repeats; default: never"),
    TALLY_END,
};

static tally_status check(const tally_attack *a)
{
    const straggler *o = a->options;

    if (o->from >= o->until || o->from >= o->period || o->until > o->period)
        return TALLY_FAIL(OPTION,
                          "attack straggler: the window needs from < until <= period");
    return TALLY_OK;
}

/* Whether the gradient that has just ended began in the window. */
static bool is_in_window(const tally_attack *a)
{
    straggler *o = a->options;
    const double began = tally_now(a->comm) - a->worked / sim_speed_of(a->comm);

    if (!o->has_started) o->start = began;
    o->has_started = true;
    double time = fmax(0, began - o->start);

    if (!isnan(o->period)) time = fmod(time, o->period);
    return time >= o->from && (isnan(o->until) || time < o->until);
}

/* A simulated rank divides the result by its speed, like all that it is charged. */
static double delay(const tally_attack *a, uint64_t step)
{
    const straggler *o = a->options;

    double seconds = o->seconds;

    if (!is_in_window(a)) return 0;
    if (isnan(seconds)) seconds = o->factor > 1 ? 0 : 0.01;
    return tally_random_uniform(a->own, TALLY_FOR_ATTACK, step, 0) < o->chance
               ? seconds * sim_speed_of(a->comm) + (o->factor - 1) * a->worked
               : 0;
}

const tally_attack_ops tally_attack_straggler = {
    .about = {.name = "straggler",
              .brief = "sends correct values, but late",
              .paper = "",
              .options = options,
              .options_size = sizeof(straggler)},
    .check = check,
    .delay = delay,
};
