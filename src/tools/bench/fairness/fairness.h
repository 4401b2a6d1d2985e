/* fairness.h — what makes the rows of `bench train` and `bench scaling` comparable.
 *
 *     fairness.c    the flags, and one recipe for all rows
 *     tuning.c      the same search for each row
 *     record.c      a row's recipe and final quality, as JSON
 *     tables.c      those as text, CSV and HTML */

#ifndef TALLY_TOOLS_BENCH_FAIRNESS_FAIRNESS_H
#define TALLY_TOOLS_BENCH_FAIRNESS_FAIRNESS_H

#include "optim/search/range.h"
#include "tools/bench/candidate.h"

/* Shared by the ranks of a process. */
typedef struct bench_fairness {
    bool same_recipe;
    const char *trial_text, *vary[TALLY_RANGES_MOST + 2];
    uint64_t trials; /* for each row; 0: no tuning */
    uint64_t rounds; /* trials have the seed after theirs */
    /* target: trials are ranked by the time to it; NULL: by their loss. */
    const bench_target *target;
    bool quiet;
} bench_fairness;

/* Open MPI's mpirun takes --tune for its own flag, wherever it stands. */
#define BENCH_FAIRNESS_FLAGS(f)                                                        \
    {.name = "same-recipe",                                                            \
     .set = &(f).same_recipe,                                                          \
     .help = "one optimizer, schedule, global batch size and length for all rows"},    \
        {.name = "trials",                                                             \
         .text = &(f).trial_text,                                                      \
         .value = "N",                                                                 \
         .help = "first tune each row on validation data, with N trials"},             \
    {                                                                                  \
        .name = "vary", .text = (f).vary, .value = "NAME=RANGE",                       \
        .help = "what the trials vary, as in tally tune (the learning rate)",          \
        .most = TALLY_RANGES_MOST + 1                                                  \
    }

/* Checks the flags, and sets `trials`.  Returns TALLY_OPTION. */
tally_status bench_fairness_read(bench_fairness *f);

/* The recipe of --same-recipe. */
typedef struct bench_recipe {
    const bench_candidate *source;
    char values[10][1024];
} bench_recipe;

/* Fills in what r->source derives on the first hosts of c.  Collective. */
tally_status bench_recipe_derive(bench_recipe *r, tally_comm *c, int hosts,
                                 cli_failure *failure);

/* One rank's state of a row. */
typedef struct bench_row {
    const char *name;
    const bench_candidate *candidate; /* as it was given, or `adjusted` */
    bench_candidate *adjusted;        /* owned */
    json_t *record;                   /* owned; on rank 0, keys for the row's JSON */
    size_t color;                     /* on rank 0, of its strategy in plots */
    json_t *annotations; /* owned; on rank 0, keys for the page but not for the JSON */
} bench_row;

/* Applies the flags of a fair comparison, before the row's first run.  c has the row's ranks.
 * Collective. */
tally_status bench_row_prepare(bench_row *row, const bench_fairness *f,
                               const bench_recipe *r, tally_comm *c);
void bench_row_close(bench_row *row);

/* tuning.c: gives row->adjusted the best values.  Collective. */
tally_status bench_row_tune(bench_row *row, const bench_fairness *f, tally_comm *c);

/* record.c: adds a run after training.  Only one that has ended has a final quality.  Local. */
tally_status bench_row_record(bench_row *row, const tally_run *run, bool has_ended);

#endif
