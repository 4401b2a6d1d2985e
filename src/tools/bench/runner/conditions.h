/* conditions.h — what the runs in a benchmark's folder must share: options, data and input files. */

#ifndef TALLY_TOOLS_BENCH_RUNNER_CONDITIONS_H
#define TALLY_TOOLS_BENCH_RUNNER_CONDITIONS_H

#include "tools/bench/runner/runner.h"

/* All are owned.  Only rank 0 has the hashes. */
typedef struct bench_conditions {
    json_t *options;
    json_t *data;       /* the hash of each data set */
    json_t *files;      /* for each method, the hashes of its input files */
    json_t *file_cache; /* for bench_inputs_hash */
} bench_conditions;

/* Fills r->conditions, once the runner has its rows.  Close also after a failure.  Collective. */
tally_status bench_conditions_open(bench_runner *r, const settings *shared);
void bench_conditions_close(bench_conditions *c);

/* Returns TALLY_MISMATCH if the finished run in `folder`, which has that record, had others.  Local. */
tally_status bench_conditions_check_record(const bench_runner *r, const char *folder,
                                           const json_t *record);

/* Returns TALLY_MISMATCH if a file of the current row has changed since they were opened.  Local. */
tally_status bench_conditions_check_files(const bench_runner *r);

#endif
