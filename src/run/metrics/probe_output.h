/* probe_output.h — writes a probe's results: scalars to the metrics, tables to CSV
 * files. */

#ifndef TALLY_RUN_METRICS_PROBE_OUTPUT_H
#define TALLY_RUN_METRICS_PROBE_OUTPUT_H

#include "tally/probe.h"
#include "tally/run.h"

/* During training: writes metrics such as "probe/trace/error" and tables such as
 * FOLDER/probes/spectrum-1200.csv.  Call it on every rank.  Local. */
tally_status tally_probe_output_write(tally_run *run, const char *probe,
                                      const tally_finding *found);

/* Writes a probe's results for a finished run; inserts the metrics at that step.  Returns
 * TALLY_BUSY while a run is using the folder.  Local. */
tally_status tally_probe_output_append(const char *folder, const char *probe,
                                       uint64_t step, const tally_finding *found);

#endif
