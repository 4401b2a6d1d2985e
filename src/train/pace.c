/* pace.c — how long steps take: their sum and their median, over the last 4096. */

#include "train/pace.h"

#include "base/scalar.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/monitor/trace.h"

#include <math.h>
#include <stdlib.h>

void trainer_pace_add(trainer_pace *p, double seconds)
{
    p->times[p->taken++ % PACE_TIMES_KEPT] = seconds;
    p->seconds += seconds;
}

double trainer_pace_begin(tally_comm *c, uint64_t step)
{
    const double begin = tally_now(c);

    tally_trace_turn(c->trace, "start", begin);
    tally_trace_step(c->trace, step);
    return begin;
}

void trainer_pace_end(trainer_pace *p, tally_comm *c, double begin)
{
    const double end = tally_now(c);

    tally_trace_turn(c->trace, NULL, end);
    tally_trace_add(c->trace, "step", begin, end);
    trainer_pace_add(p, end - begin);
}

void trainer_pace_account(const trainer_pace *p, tally_spent *s)
{
    s->steps = p->seconds;
    s->wire = s->apply = (double)NAN;
    s->exchange = s->encode + s->wait + s->decode;
    s->gradient = s->steps - s->exchange;
}

static void keep_longer(void *left, const void *right)
{
    *(double *)left = fmax(*(double *)left, *(const double *)right);
}

tally_status trainer_pace_align(trainer_pace *p, tally_comm *c, double transfer,
                                double *wait)
{
    const double own = p->seconds + transfer;
    double max = own;

    TALLY_TRY(tally_merge_record(c, &max, sizeof max, keep_longer));
    p->seconds = fmax(p->seconds, max);
    *wait = p->seconds - own;
    return TALLY_OK;
}

void trainer_pace_tell(trainer_pace *p, tally_result *result)
{
    size_t n = tally_min(p->taken, PACE_TIMES_KEPT);

    qsort(p->times, n, sizeof *p->times, tally_compare_doubles);
    result->step_median_seconds = n ? p->times[n / 2] : 0;
    result->seconds = p->seconds;
}
