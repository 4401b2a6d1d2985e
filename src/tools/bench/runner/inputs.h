/* inputs.h — the hashes of the files that the options of a benchmark's row name. */

#ifndef TALLY_TOOLS_BENCH_RUNNER_INPUTS_H
#define TALLY_TOOLS_BENCH_RUNNER_INPUTS_H

#include "tools/bench/candidate.h"

/* *files <- an object with a hash for each path, owned by the caller also after a failure.
 *
 * vary    the values of --vary; ends with NULL
 * cache   an object that keeps the hashes between calls, so that an unchanged file is read once
 *
 * Returns TALLY_FILE or TALLY_MEMORY.  Local. */
tally_status bench_inputs_hash(const bench_candidate *x, const char *const *vary,
                               json_t *cache, json_t **files);

#endif
