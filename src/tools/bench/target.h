/* target.h — training until so much is right: when a run got there, and what it had
 * sent by then. */

#ifndef TALLY_CLI_BENCH_TARGET_H
#define TALLY_CLI_BENCH_TARGET_H

#include "tally/run.h"

#include "comm/usage.h"

enum {
    BENCH_PURPOSES = COMM_SETUP
}; /* those before it: a run's setup is not measured */

typedef struct bench_bytes {
    double training; /* as job_counters.sent */
    double purpose[BENCH_PURPOSES];
} bench_bytes;

typedef struct bench_target {
    double accuracy; /* 0..1; 0: none */
    double loss;     /* instead; 0: none */
    uint64_t every;  /* steps between looks; 0: a tenth of an epoch */
} bench_target;

/* Of one run, as one rank saw it.  All 0 at first, and on ranks without weights. */
typedef struct bench_arrival {
    double best;           /* accuracy or loss at any look; at the arrival: that one */
    double there;          /* 1: the target was reached; what follows is of then */
    double seconds, steps; /* of training: looking does not count */
    bench_bytes bytes;     /* sent by this rank */
} bench_arrival;

static inline bool bench_target_is_set(const bench_target *t)
{
    return t->accuracy > 0 || t->loss > 0;
}

/* The rows that are looked at: those held out, or else the test's. */
tally_split bench_target_rows(const tally_run *run);

/* Whether an open run can get anywhere.  Returns TALLY_OPTION.  Local. */
tally_status bench_target_check(const bench_target *t, const tally_run *run);

/* After a round that began after step `previous`: evaluates if it is due.  On arrival it sets
 * run->enough, and all of *a but the bytes.  *measured is the accuracy or loss, or NAN.
 * Collective over the holders. */
tally_status bench_target_look(const bench_target *t, tally_run *run, uint64_t previous,
                               bench_arrival *a, double *measured);

#endif
