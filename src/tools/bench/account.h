/* account.h — what a run cost: where the time of its steps went, what it sent, and when
 * it got where it should. */

#ifndef TALLY_CLI_BENCH_ACCOUNT_H
#define TALLY_CLI_BENCH_ACCOUNT_H

#include "tools/bench/target.h"

#include <jansson.h>

/* Of a step: gradients, four parts of the exchange (tally_spent), moving weights. */
enum {
    BENCH_COMPUTE,
    BENCH_ENCODE,
    BENCH_WAIT,
    BENCH_WIRE,
    BENCH_DECODE,
    BENCH_APPLY,
    BENCH_PARTS
};

/* Of all ranks.  All but the arrival is of whole rounds after the first, which allocates
 * memory.  Without local steps, a round is a step. */
typedef struct bench_account {
    double seconds; /* of all steps, on this rank */
    double step; /* seconds, mean over the ranks that measure its parts; rank 0's where
                    nobody does */
    double part[BENCH_PARTS]; /* seconds of it, means over the same ranks, together not
                                 more than step; NAN where nobody measures them */
    double samples;           /* a second, of all ranks */
    double
        busiest; /* the largest share of the samples that a worker computed; NAN: ranks divide layers */
    bench_bytes bytes; /* sent by a rank in a step, mean over all */
    double away;       /* bytes that all ranks together send to other hosts in a step */
    double messages;   /* in which they do so */
    bench_arrival arrival; /* not there: its numbers are INFINITY */
} bench_account;

/* How far a run trains. */
typedef struct bench_extent {
    const bench_target *target; /* NULL: none */
    uint64_t steps;             /* without a target; rounded up to whole rounds */
    uint64_t
        warmup;    /* those of the steps that are not measured, if more than a round */
    bool is_whole; /* instead of both: to its end, and the first round counts too */
    bool finishes; /* it goes on to its end, also after the target */
    json_t *curve; /* an array that gets each evaluation; may be NULL */
    const char
        *label; /* of lines that mark the measured steps; NULL: none are printed */
} bench_extent;

/* Trains an open run.  The ranks can go on after a failure if tally_error_agreed.  Collective. */
tally_status bench_account_take(tally_run *run, bench_extent extent,
                                bench_account *account);

#endif
