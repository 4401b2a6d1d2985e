/* rounds.c — the steps at which the rounds of an open run end. */

#include "tools/bench/rounds.h"

#include "base/option.h"
#include "base/scalar.h"

#include <stdlib.h>

/* A longer period than this and the run means averaging once, at the end. */
enum { MAX_PERIOD = 10000 };

/* An option of the mix, or else of the server's consistency; 0 if neither has it. */
static uint64_t count_of(const tally_run *run, const char *option)
{
    char text[TALLY_OPTION_TEXT_MOST] = "";

    if (run->mix.ops)
        tally_options_get(&run->mix.ops->about, run->mix.options, option, text);
    if (!*text && run->consistency)
        tally_options_get(run->consistency, run->consistency_options, option, text);
    return strtoull(text, NULL, 10);
}

/* A round of a streaming mix ends when its transfer is merged: an evaluation before that would
 * have to wait for it.  Its ranks do not meet in every round. */
bench_rounds bench_rounds_of(const tally_run *run)
{
    const tally_mix_ops *mix = run->mix.ops;
    const uint64_t every = count_of(run, "every");

    return (bench_rounds){.run = run,
                          .start = count_of(run, "start") + count_of(run, "overlap"),
                          .period = tally_max(every, 1),
                          .asks_mix = every && mix && mix->meets &&
                                      !count_of(run, "fragments")};
}

static bool has_local_steps(const bench_rounds *r)
{
    return r->period > 1 || r->asks_mix;
}

static bool averages_once(const bench_rounds *r)
{
    return r->start + r->period > tally_max(r->run->steps, MAX_PERIOD);
}

bool bench_rounds_end_at(const bench_rounds *r, uint64_t step)
{
    const tally_mix *mix = &r->run->mix;

    if (!has_local_steps(r)) return true;
    if (step <= r->start || step == r->run->steps) return false;
    return r->asks_mix ? mix->ops->meets(mix, step)
                       : (step - r->start) % r->period == 0;
}

static uint64_t end_from(const bench_rounds *r, uint64_t step)
{
    while (!bench_rounds_end_at(r, step))
        step++;
    return step;
}

uint64_t bench_rounds_cover(const bench_rounds *r, uint64_t steps)
{
    return averages_once(r) ? r->run->steps : end_from(r, end_from(r, 1) + steps - 1);
}

uint64_t bench_rounds_min_steps(const bench_rounds *r, uint64_t steps)
{
    const uint64_t last = bench_rounds_cover(r, steps);

    return has_local_steps(r) && !averages_once(r) ? end_from(r, last + 1) : last;
}
