/* speed.h — the speed of each rank, for work that is divided before training starts. */

#ifndef TALLY_TRAIN_COMMON_BALANCE_SPEED_H
#define TALLY_TRAIN_COMMON_BALANCE_SPEED_H

#include "tally/comm.h"

/* speeds[r] <- that of rank r, where the fastest has 1; the same on all ranks.  They are the
 * input of base/shares/shares.h.  Takes 0.3 s.  Collective. */
tally_status balance_measure_speeds(tally_comm *c, double *speeds);

/* Measures the speed of this process alone, in a unit that all hosts have in common.  It is
 * repeated for up to 1.5 s while the core is shared, so that a brief load does not count. */
tally_status balance_measure_own_speed(double *speed);

#endif
