/* sync_passes.h — the error feedback of each backward pass between two optimizer steps. */

#ifndef TALLY_API_SYNC_PASSES_H
#define TALLY_API_SYNC_PASSES_H

#include "tally/exchange.h"

#include "parallel/device/state.h"

/* The running mean of a tensor's magnitude on this rank. */
typedef struct sync_level {
    tally_real mean;
    int age;    /* the values that it has seen, up to a limit */
    int streak; /* outliers in a row; negative if they were small */
} sync_level;

typedef struct sync_pass {
    uint64_t lag;    /* the steps of the synchronizer that this state has not seen */
    int age, streak; /* as in a level, for the whole gradient of all ranks */
    sync_level levels[];
} sync_pass;

/* The slots of `passes`.  The first two belong to the pass whose state the exchange has: a sync_pass,
 * and for each tensor the running mean of its magnitude over the ranks. */
enum { PASS_CURRENT, PASS_MAGNITUDES, PASS_SCHEDULE, PASS_PARKED };

/* `passes` stays empty unless x has error feedback, and the functions below then do nothing.
 * parked: the values that a stored state has in that slot. */
tally_status sync_passes_open(tally_state *passes, const tally_exchange *x,
                              size_t parked);

/* Gives x the state of the pass that comes next, and fetches `placed` if that changes it.
 * step: the finished steps of the synchronizer. */
tally_status sync_passes_select(tally_state *passes, tally_exchange *x,
                                device_state *placed, uint64_t step);

/* The number of that pass's state, from 0. */
size_t sync_passes_current(const tally_state *passes);

/* Zeroes the state of that pass, except for its levels. */
tally_status sync_passes_clear(tally_state *passes, tally_exchange *x,
                               device_state *placed, uint64_t step);

typedef enum sync_event {
    SYNC_ACCUMULATION, /* the next pass adds to the last result */
    SYNC_NOTHING_SENT,
    SYNC_PASS,
    SYNC_OVERFLOW,
    SYNC_STEP,
    SYNC_RESTORED
} sync_event;

void sync_passes_note(tally_state *passes, sync_event event);

#endif
