/* schedule.h — the tables of the built-in schedules, one a file. */

#ifndef TALLY_SCHEDULE_SCHEDULE_H
#define TALLY_SCHEDULE_SCHEDULE_H

#include "tally/schedule.h"

#include "base/family.h"

#define SCHEDULE(name) extern const tally_schedule_ops tally_schedule_##name;
#include "optim/schedule/list.def"
#undef SCHEDULE

/* Whether a schedule restarts, and whether one of its cycles ends after so many steps. */
bool schedule_has_cycles(const char *spec);
bool schedule_ends_cycle(const tally_schedule *s, uint64_t done);

/* The steps after which the cycle ends that follows `done` steps, in a schedule with cycles. */
uint64_t schedule_cycle_end(const tally_schedule *s, uint64_t done);

tally_status tally_schedule_open(tally_schedule *s, const char *spec, double rate,
                                 uint64_t warmup, uint64_t steps);
void tally_schedule_close(tally_schedule *s);

double tally_scaling_factor(tally_scaling scaling, uint64_t batch, uint64_t reference);

#endif
