/* rounds.h — the steps at which the rounds of an open run end.  Without local steps, each step
 * is a round.  All functions are local. */

#ifndef TALLY_TOOLS_BENCH_ROUNDS_H
#define TALLY_TOOLS_BENCH_ROUNDS_H

#include "tally/run.h"

typedef struct bench_rounds {
    const tally_run *run;
    uint64_t start;  /* steps before the first round */
    uint64_t period; /* the nominal steps of a round */
    bool asks_mix;   /* its rounds may be longer */
} bench_rounds;

bench_rounds bench_rounds_of(const tally_run *run);

/* The round that ends a run may be shorter or of another kind, and does not count. */
bool bench_rounds_end_at(const bench_rounds *r, uint64_t step);

/* The end of the whole rounds that cover steps - 1 steps after the first round. */
uint64_t bench_rounds_cover(const bench_rounds *r, uint64_t steps);

/* The steps that a run must have for those rounds. */
uint64_t bench_rounds_min_steps(const bench_rounds *r, uint64_t steps);

#endif
