/* plan.h — what is to be trained, measured on one rank. */

#ifndef TALLY_CLI_BENCH_PLAN_H
#define TALLY_CLI_BENCH_PLAN_H

#include "tools/bench/predict/step.h"

#include <jansson.h>

/* Bytes per second.  Zero: the ranks compute on CPUs. */
typedef struct bench_gpu {
    double pcie, memory;
} bench_gpu;

/* What is not measured, or not here. */
typedef struct bench_given {
    double compute;  /* seconds of a step on one rank; NAN: measure */
    bench_core core; /* where it will run; NAN: as here */
    bench_gpu gpu;
    uint64_t factors;  /* columns of powersgd's */
    bool strong;       /* the ranks share one batch */
    bool bare;         /* leave out what an exchange computes */
    bool is_elsewhere; /* the links are given, so this machine need not be a host */
    double max_memory; /* bytes per second that a rank gets from its node */
    bool estimates;    /* the model is not built, even if it fits */
} bench_given;

/* options: of a run, resolved.  p has only its methods, and is closed by the
 * caller in any case.  Returns what opening the run returns.  Collective. */
tally_status bench_plan_measure(tally_comm *c, const json_t *options,
                                const bench_given *given, bench_plan *p);

/* Where p->compute comes from. */
static inline const char *bench_compute_basis(const bench_plan *p)
{
    if (p->job.is_modeled) return "modeled";
    return p->is_compute_given ? "given" : p->is_estimated ? "estimated" : "measured";
}

void bench_plan_close(bench_plan *p);

#endif
