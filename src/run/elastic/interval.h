/* interval.h — the time between the checkpoints of an elastic run, and between their copies. */

#ifndef TALLY_RUN_ELASTIC_INTERVAL_H
#define TALLY_RUN_ELASTIC_INTERVAL_H

#include <stdint.h>

/* All arguments and results are seconds, but for the number of failures. */
double interval_between_failures(double elapsed, uint64_t failures);
double interval_between_checkpoints(double cost, double between_failures);
double interval_between_copies(double on_link, double between_failures);

#endif
