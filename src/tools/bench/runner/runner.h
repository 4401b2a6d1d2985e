/* runner.h — trains the rows of a benchmark, each with several seeds.
 *
 *     runner.c     the loop, its progress, and rows that fail
 *     results.c    the result of a run as JSON, and statistics over seeds
 *     folders.c    the run folders of --output
 *     conditions.c what their runs must share
 *     inputs.c     the hashes of a row's input files
 *     subset.c     work on the first hosts of a job */

#ifndef TALLY_TOOLS_BENCH_RUNNER_RUNNER_H
#define TALLY_TOOLS_BENCH_RUNNER_RUNNER_H

#include "tools/bench/fairness/fairness.h"

/* A method on a number of hosts. */
struct bench_row {
    char name[BENCH_ENTRY_MOST + 32]; /* for messages */
    const char *method;               /* as in --compare; names its run folders */
    int hosts;                        /* 0: all ranks */
    bool is_optional; /* the benchmark fails when only such rows remain */
    bool is_baseline;
    const bench_candidate
        *candidate;            /* as given, or `adjusted`; NULL: measure has its own */
    bench_candidate *adjusted; /* owned */
    json_t *record;            /* owned: keys for the row's JSON */
    json_t *tuning;  /* owned: on rank 0, more keys with the result of --trials */
    json_t *runs;    /* owned: on rank 0, the result of each seed */
    json_t *failure; /* owned; NULL unless the row is left out */
};

/* One rank's state. */
typedef struct bench_runner {
    tally_comm *comm;
    const bench_call *call;
    const bench_fairness *fairness; /* with the number of rounds */
    bench_recipe recipe;            /* the caller sets its source */
    bool warns;                     /* of the setup of each row */
    /* Opens and trains the run of `row` on its ranks.  Rank 0 adds to `result`. */
    tally_status (*measure)(struct bench_runner *r, tally_comm *c, tally_run *run);
    const void *job; /* for measure, like context */
    void *context;
    struct bench_folders *folders;       /* NULL: runs are not kept */
    struct bench_conditions *conditions; /* those of the folders, once they are open */
    bench_row *rows;                     /* owned */
    size_t count;
    /* Of the current run: */
    bench_row *row;
    uint64_t round;
    json_t *result;
    const char *folder; /* NULL: none */
    bool lacks_data;    /* which all rows share */
} bench_runner;

/* Makes room for so many rows.  Close also after a failure.  Collective. */
tally_status bench_runner_open(bench_runner *r, size_t capacity);
void bench_runner_close(bench_runner *r);

/* Takes over row.record, which has the keys that identify the row. */
void bench_runner_add(bench_runner *r, bench_row row, const char *format, ...)
    TALLY_PRINTF(3, 4);

/* In each round, trains every row with that round's seed.  A row that is refused or diverges is
 * left out.  Collective. */
tally_status bench_runner_run(bench_runner *r);

/* The failures of all rows but the baseline, owned by the caller. */
json_t *bench_runner_failures(const bench_runner *r);

/* Warns of the rows that are left out, unless the reason is the error that ends the benchmark. */
void bench_runner_warn(const bench_runner *r, tally_status status);

#endif
