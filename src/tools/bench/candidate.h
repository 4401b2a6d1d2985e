/* candidate.h — an entry of `tally bench train --compare`: its options, and its runs. */

#ifndef TALLY_TOOLS_BENCH_CANDIDATE_H
#define TALLY_TOOLS_BENCH_CANDIDATE_H

#include "base/status.h"
#include "plan/request/settings.h"
#include "tools/bench/account.h"
#include "tools/bench/bench.h"
#include "tools/bench/compare.h"

/* Shared by the ranks of a process. */
typedef struct bench_candidate {
    settings given;       /* as the user spelled them */
    tally_span entry;     /* which of their settings come from the entry */
    json_t *options;      /* owned: as text, which the call borrows */
    tally_status refusal; /* of resolving them */
    tally_error reason;
} bench_candidate;

/* Reads the command's options and then the entry's, with the defaults of `tally train`.  A
 * malformed one returns TALLY_OPTION; one that does not suit the strategy sets `refusal`.  The
 * first candidate gives the call its comm and timeout.  Close also after a failure. */
tally_status bench_candidate_open(bench_candidate *x, bench_call *call,
                                  const char *entry, bool has_target);
void bench_candidate_close(bench_candidate *x);

/* The two halves of opening, between which x->given may be changed.  entry may be NULL. */
tally_status bench_candidate_read(bench_candidate *x, const bench_call *call,
                                  const char *entry);
void bench_candidate_resolve(bench_candidate *x, bench_call *call, bool has_target);

/* That of the first round. */
uint64_t bench_candidate_seed(const bench_candidate *x);

/* A word for a failure that concerns only one candidate; NULL for any other status. */
const char *bench_candidate_outcome(tally_status status);

/* Whether the run has failed to read a file or the data, for which the entry has no options. */
bool bench_candidate_lacks_shared_data(const bench_candidate *x, const tally_run *run,
                                       tally_status status);

/* Opens the run of a round, which is added to the seed.  folder may be NULL.  The caller closes the run.
 * Collective. */
tally_status bench_candidate_open_run(const bench_candidate *x, tally_comm *c,
                                      uint64_t round, const char *folder,
                                      tally_run *run);

/* Opens the run of a round, but long enough to be measured; sets extent->steps. */
tally_status bench_candidate_start(const bench_candidate *x, tally_comm *c,
                                   uint64_t round, const char *folder,
                                   bench_extent *extent, tally_run *run);

/* Lets a row keep the recipe that it has without --lr, whatever rate it gets. */
tally_status bench_keep_recipe(settings *request);

#endif
