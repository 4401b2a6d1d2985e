/* probe_output.h — where goes what a probe finds: figures to the metrics, tables beside them. */

#ifndef TALLY_RUN_METRICS_PROBE_OUTPUT_H
#define TALLY_RUN_METRICS_PROBE_OUTPUT_H

#include "tally/probe.h"
#include "tally/run.h"

/* Of a run as it trains: metrics "probe/trace/error", FOLDER/probes/spectrum-1200.csv.  On
 * every rank; local. */
tally_status tally_probe_output_write(tally_run *run, const char *probe,
                                      const tally_finding *found);

/* The same for a folder whose run is over, among the metrics of that step.  TALLY_BUSY while
 * a run is using it.  Local. */
tally_status tally_probe_output_append(const char *folder, const char *probe,
                                       uint64_t step, const tally_finding *found);

#endif
