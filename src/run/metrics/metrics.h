/* metrics.h — numbers of a run over its steps, one JSON object a line.
 *
 *     {"step":100,"name":"train/loss","value":0.25}
 */

#ifndef TALLY_RUN_METRICS_H
#define TALLY_RUN_METRICS_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

typedef struct tally_metrics tally_metrics; /* as in tally/run.h */

/* Opens a file for appending and makes it when there is none.  Lines of steps after
 * `step` (which a resumed run goes through again), a last line that a kill tore and the
 * zeros that a power cut left are dropped first, all at once or not at all.  Returns TALLY_FILE or TALLY_MEMORY. Local.
 */
tally_status tally_metrics_open(tally_metrics **metrics, const char *path,
                                uint64_t step);

/* From now on, also writes each value to FOLDER/tensorboard, except those of single ranks.  The
 * run continues after `step`. */
tally_status tally_metrics_open_events(tally_metrics *metrics, const char *folder,
                                       uint64_t step);

/* If a name ends in a rank or another index, as "exchange/bytes_sent/3" does, returns the slash
 * before it; otherwise NULL. */
const char *tally_metric_index(const char *name, uint64_t *index);

/* Adds a line.  A value that is not finite is written as text: "nan", "inf", "-inf".
 * Without metrics (NULL), as on all ranks but one, it does nothing. */
tally_status tally_metric(tally_metrics *metrics, const char *name, uint64_t step,
                          double value);

/* Hands the lines so far to the system: call it after each group.  What cannot be written stays in
 * memory for the next call, so that a run can save its state before it ends for that reason. */
void tally_metrics_flush(tally_metrics *metrics);

/* The same, and makes the lines survive a power cut. */
void tally_metrics_sync(tally_metrics *metrics);

/* Flushes.  Returns TALLY_FILE if lines remain unwritten, or a sync has ever failed. */
tally_status tally_metrics_check(tally_metrics *metrics);

/* Whether there is a line of that name and step already.  None without metrics. */
tally_status tally_metrics_hold(tally_metrics *metrics, const char *name, uint64_t step,
                                bool *hold);

/* *value <- that of the first line with this name; NAN if there is none, or no metrics. */
tally_status tally_metrics_find(tally_metrics *metrics, const char *name,
                                double *value);

/* The lines so far are copied to another file, as far as they can be read, and go on there. */
tally_status tally_metrics_move(tally_metrics *metrics, const char *path);

/* The step of the last checkpoint that the lines of a file tell of; 0: of none. */
tally_status tally_metrics_saved(const char *path, uint64_t *step);

/* A number and its name. */
typedef struct tally_reading {
    const char *name;
    double value;
} tally_reading;

/* Calls `visit` for each line of a run folder's metrics, if it has any, whose name begins with `prefix`,
 * with the rest of the name, until a call fails. */
tally_status tally_metrics_visit_run(const char *folder, const char *prefix,
                                     tally_status (*visit)(void *context, uint64_t step,
                                                           tally_reading line),
                                     void *context);

/* Drops what tally_metrics_open does from the metrics of a run folder. */
tally_status tally_metrics_truncate(const char *folder, uint64_t step);

/* Adds lines to a file that nobody has open, behind those of the same step, in the place of
 * any that had their names. */
tally_status tally_metrics_add(const char *path, uint64_t step,
                               const tally_reading *readings, size_t count);

void tally_metrics_close(tally_metrics *metrics); /* NULL is fine */

#endif
