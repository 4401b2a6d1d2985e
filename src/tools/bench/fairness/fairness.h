/* fairness.h — what makes the rows of `bench train` and `bench scaling` comparable.
 *
 *     fairness.c    the flags, and one recipe for all rows
 *     tuning.c      the same search for each row
 *     tables.c      each row's recipe and final quality as text, CSV and HTML */

#ifndef TALLY_TOOLS_BENCH_FAIRNESS_FAIRNESS_H
#define TALLY_TOOLS_BENCH_FAIRNESS_FAIRNESS_H

#include "optim/search/range.h"
#include "tools/bench/candidate.h"

enum { BENCH_MAX_ROUNDS = 1000 };

/* Shared by the ranks of a process. */
typedef struct bench_fairness {
    bool same_recipe;
    const char *round_text, *trial_text, *vary[TALLY_RANGES_MOST + 2];
    uint64_t trials; /* for each row; 0: no tuning */
    uint64_t rounds; /* trials have the seed after theirs */
    /* target: trials are ranked by the time to it; NULL: by their loss. */
    const bench_target *target;
    bool quiet;
} bench_fairness;

/* Open MPI's mpirun takes --tune for its own flag, wherever it stands. */
#define BENCH_FAIRNESS_FLAGS(f)                                                        \
    {.name = "quiet", .set = &(f).quiet, .help = "print no progress"},                 \
        {.name = "same-recipe",                                                        \
         .set = &(f).same_recipe,                                                      \
         .help =                                                                       \
             "one optimizer, schedule, global batch size and length for all rows"},    \
        {.name = "trials",                                                             \
         .text = &(f).trial_text,                                                      \
         .value = "N",                                                                 \
         .help = "first tune each row on validation data, with N trials"},             \
    {                                                                                  \
        .name = "vary", .text = (f).vary, .value = "NAME=RANGE",                       \
        .help = "what the trials vary, as in tally tune (the learning rate)",          \
        .most = TALLY_RANGES_MOST + 1                                                  \
    }

/* Checks the flags, and sets `rounds` and `trials`.  Returns TALLY_OPTION. */
tally_status bench_fairness_read(bench_fairness *f);

/* The recipe of --same-recipe. */
typedef struct bench_recipe {
    const bench_candidate *source;
    char values[10][1024];
} bench_recipe;

/* Fills in what r->source derives on the first hosts of c.  Collective. */
tally_status bench_recipe_derive(bench_recipe *r, tally_comm *c, int hosts,
                                 cli_failure *failure);

typedef struct bench_row bench_row;

/* Applies the flags of a fair comparison, unless the row has them.  c has the row's ranks.
 * Collective. */
tally_status bench_row_prepare(bench_row *row, const bench_fairness *f,
                               const bench_recipe *r, tally_comm *c);

/* tuning.c: gives row->adjusted the best values.  Collective. */
tally_status bench_row_tune(bench_row *row, const bench_fairness *f, tally_comm *c);

#endif
