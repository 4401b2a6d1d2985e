/* nap.h — makes a run compute for as long as `tally bench predict --compute` assumes. */

#ifndef TALLY_TOOLS_BENCH_STRATEGIES_NAP_H
#define TALLY_TOOLS_BENCH_STRATEGIES_NAP_H

#include "plan/request/settings.h"
#include "tools/bench/strategies/job.h"

typedef struct strategies_nap {
    double
        seconds; /* that a gradient sleeps, beside its own time; 0: this machine is too slow */
    double flops; /* per second, to which ADMM slows itself down */
} strategies_nap;

/* Times a gradient for a step on so many ranks.  first_ranks: those of the table's first row.  Collective. */
tally_status strategies_nap_measure(tally_comm *c, const strategies_job *j,
                                    int first_ranks, int ranks, strategies_nap *nap);

/* *is_set <- whether the request's trainer can sleep. */
tally_status strategies_nap_set(strategies_nap nap, settings *request, bool *is_set);

/* Why a run that has trained did not keep the time, or NULL. */
const char *strategies_nap_failure(strategies_nap nap, bool is_set,
                                   const tally_run *run);

#endif
