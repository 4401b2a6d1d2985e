/* straggler.c — which rank the others wait for, step after step.
 *
 *     c_r     seconds of rank r's gradients in a window of 20 steps and some seconds
 *     late    c_r > 1.5 median of the others' c
 *             and  c_r - median > 0.1 of all the time
 *             and  with unequal batch shares, the first holds per sample too
 *
 * Every rank tells once a window how long its gradients took, so no clocks need to
 * agree. A rank that computes less than another waits for it, by at least the
 * difference; what is left of its exchange is moving bytes.
 *
 * A rank may compute longer because its code is slower, or because its thread waits for
 * a processor: the time that passed less that of its thread tells which. */

#include "train/synchronous/straggler.h"

#include "base/digits.h"
#include "base/scalar.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEPS_LEAST = 20, MAX_WARNINGS = 4 };

static const double factor_least = 1.5, share_least = 0.1, starved_least = 0.2;

tally_status trainer_straggler_open(trainer_straggler *s, int size, double window,
                                    tally_arena *memory)
{
    *s = (trainer_straggler){.size = size, .window = window};
    s->computed = tally_arena_allocate(memory, (size_t)size, sizeof *s->computed);
    s->starved = tally_arena_allocate(memory, (size_t)size, sizeof *s->starved);
    s->sorted = tally_arena_allocate(memory, (size_t)size, sizeof *s->sorted);
    s->told = tally_arena_allocate(memory, (size_t)size, sizeof *s->told);
    return tally_arena_check(memory, "the times of %d ranks", size);
}

/* What a rank's gradients would take on a processor of its own. */
static double own_time(const trainer_straggler *s, int rank)
{
    return fmax(0, s->computed[rank] - s->starved[rank]);
}

static double all_time(const trainer_straggler *s, int rank)
{
    return s->computed[rank];
}

static double sample_time(const trainer_straggler *s, int rank)
{
    return s->computed[rank] / fmax((double)s->shares[rank], 1);
}

/* Of all ranks but one; of an even number the lower one in the middle. */
static double median_but(const trainer_straggler *s, int rank,
                         double (*time)(const trainer_straggler *s, int rank))
{
    size_t n = 0;

    for (int r = 0; r < s->size; r++)
        if (r != rank) s->sorted[n++] = time(s, r);
    qsort(s->sorted, n, sizeof *s->sorted, tally_compare_doubles);
    return s->sorted[(n - 1) / 2];
}

static int find_slowest(const trainer_straggler *s)
{
    const double usual = s->shares ? median_but(s, -1, sample_time) : 0;
    int slowest = -1, told = 0;

    for (int r = 0; r < s->size; r++)
        told += s->told[r];
    for (int r = 0; told < MAX_WARNINGS && r < s->size; r++)
        if (!s->told[r] && (!s->shares || sample_time(s, r) > factor_least * usual) &&
            (slowest < 0 || s->computed[r] > s->computed[slowest]))
            slowest = r;
    return slowest;
}

const char *trainer_straggler_cause(double computed, double starved, double others,
                                    char cause[160])
{
    double without = fmin(1, starved / computed);
    double own = computed - starved;
    bool slow = own > factor_least * others && own - others > share_least * computed;

    *cause = '\0';
    if (without > starved_least)
        snprintf(cause, 160, "; for %.0f %% of that time it had no CPU%s",
                 100 * without,
                 slow ? ", and it is slower even apart from that"
                      : ": start fewer ranks or threads on its host, or free its CPUs");
    return cause;
}

bool trainer_straggler_wants_times(const trainer_straggler *s)
{
    const uint64_t steps = s->steps + 2;

    return s->size > 1 && steps >= STEPS_LEAST &&
           s->seconds / (double)s->steps * (double)steps >= s->window;
}

int trainer_straggler_add(trainer_straggler *s, const compute_time *all, double seconds,
                          const char *(*host)(const void *context, int rank),
                          const void *context, char *sentence, size_t most)
{
    s->seconds += seconds;
    s->steps++;
    if (!all) return -1;
    for (int r = 0; r < s->size; r++) {
        s->computed[r] = (double)all[r].computed;
        s->starved[r] = (double)all[r].starved;
    }

    int slowest = find_slowest(s);
    double others = slowest < 0 ? 0 : median_but(s, slowest, all_time);
    double mine = slowest < 0 ? 0 : s->computed[slowest], steps = (double)s->steps;
    if (mine > factor_least * others && mine - others > share_least * s->seconds) {
        const char *where = host ? host(context, slowest) : NULL;
        char cause[160];

        s->told[slowest] = true;
        snprintf(sentence, most,
                 "rank %d%s%s computes %s ms a step, the others %.3g: they wait for it "
                 "%.0f %% of the time%s%s",
                 s->job_ranks ? s->job_ranks[slowest] : slowest, where ? " on " : "",
                 where ? where : "", TALLY_DIGITS(1e3 * mine / steps, 3),
                 1e3 * others / steps, 100 * (mine - others) / s->seconds,
                 trainer_straggler_cause(s->computed[slowest], s->starved[slowest],
                                         median_but(s, slowest, own_time), cause),
                 s->can_balance ? "; --balance gives it fewer samples" : "");
    } else {
        slowest = -1;
    }
    s->seconds = 0;
    s->steps = 0;
    return slowest;
}
