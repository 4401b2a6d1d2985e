/* end_of_turn.h — warns when a run can hardly teach its model to end an answer. */

#ifndef TALLY_RUN_HEALTH_END_OF_TURN_H
#define TALLY_RUN_HEALTH_END_OF_TURN_H

#include "tally/run.h"

/* Warns if the output layer is frozen, and its row for the end-of-turn token looks untrained.
 * Local. */
void tally_warn_untrained_end_of_turn(const tally_run *run);

#endif
