/* candidate.h — an entry of `tally bench train --compare`: its options, and its runs. */

#ifndef TALLY_TOOLS_BENCH_CANDIDATE_H
#define TALLY_TOOLS_BENCH_CANDIDATE_H

#include "base/status.h"
#include "tools/bench/account.h"
#include "tools/bench/bench.h"

/* Shared by the ranks of a process. */
typedef struct bench_candidate {
    tally_run given;      /* only its options, as the user spelled them */
    json_t *options;      /* owned: resolved, except for what the recipe derives */
    tally_status refusal; /* of resolving them */
    tally_error reason;
} bench_candidate;

/* Reads the command's options and then the entry's, with the defaults of `tally train`.  A
 * malformed one returns TALLY_OPTION; one that does not suit the strategy sets `refusal`.  The
 * first candidate gives the call its comm and timeout.  Close also after a failure. */
tally_status bench_candidate_open(bench_candidate *x, bench_call *call,
                                  const char *entry, bool has_target);
void bench_candidate_close(bench_candidate *x);

/* Opens the run of a round, which is added to the seed, and sets extent->steps.  The caller
 * closes the run.  Collective. */
tally_status bench_candidate_start(const bench_candidate *x, tally_comm *c,
                                   uint64_t round, bench_extent *extent,
                                   tally_run *run);

#endif
