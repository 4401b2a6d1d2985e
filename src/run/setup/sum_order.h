/* sum_order.h — keeps the order in which a run's default all-reduce adds.
 *
 *     "sum_order": "tree"     comm/collective/butterfly/members.h
 *     "sum_order": "table"    comm/collective/choice.c; also a description without the key */

#ifndef TALLY_RUN_SETUP_SUM_ORDER_H
#define TALLY_RUN_SETUP_SUM_ORDER_H

#include "tally/run.h"

/* Gives the communicator the order of the run that is resumed, if any.  Local. */
tally_status run_open_sum_order(const tally_run *run);
void run_close_sum_order(const tally_run *run);

/* The value for the description of a run on c. */
const char *run_sum_order(const tally_comm *c);

#endif
