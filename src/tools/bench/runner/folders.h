/* folders.h — keeps a benchmark's runs in DIR/METHOD/hosts-N/seed-S, and writes their report. */

#ifndef TALLY_TOOLS_BENCH_RUNNER_FOLDERS_H
#define TALLY_TOOLS_BENCH_RUNNER_FOLDERS_H

#include "base/file.h"
#include "base/system/lock_file.h"
#include "tools/bench/html/html.h"
#include "tools/bench/runner/conditions.h"

/* Zeroed at first. */
typedef struct bench_folders {
    bench_conditions conditions;
    tally_lock *lock;
    char path[TALLY_PATH_MOST]; /* of the current run */
} bench_folders;

/* Locks the call's output, once the runner has its rows.  Returns TALLY_MISMATCH if a finished run
 * there has other options than `shared`, other data or input files, or another version of its plug-in.
 * Collective. */
tally_status bench_folders_open(bench_runner *r, const settings *shared);
void bench_folders_close(bench_folders *f);

/* Sets r->folder.  Reads the result of a finished run, or clears an interrupted one.  Collective. */
tally_status bench_folders_begin(bench_runner *r, bool *is_finished);

/* Stores the result, if the run's status is TALLY_OK; it is then collective. */
tally_status bench_folders_end(bench_runner *r, tally_status status);

/* Writes the page and the plots, by default to DIR/report.html and DIR/plots.  Local. */
tally_status bench_folders_report(const bench_runner *r);

#endif
