/* contender.h — one exchange at one size, against the clock. */

#ifndef TALLY_CLI_BENCH_CONTENDER_H
#define TALLY_CLI_BENCH_CONTENDER_H

#include "tally/rule.h"

#include "base/allocation.h"
#include "tools/bench/bench.h"
#include "tools/bench/sweep.h"

/* What a rank tells the others of one repeat. */
typedef struct bench_record {
    double seconds;
    uint64_t hash, sent;
} bench_record;

/* The vectors of one size, and who agrees on them. */
typedef struct bench_arena {
    tally_comm *comm;
    size_t bucket;         /* bytes that travel together; 0: whole vectors */
    bool update;           /* the clock runs until the weights have moved */
    bench_record *records; /* one a rank */
    bench_values values;
    const tally_layout *model; /* whose tensors are exchanged; NULL: one matrix */
    tally_layout layout;
    tally_arena memory; /* owns the arrays below, and those of the contenders */
    tally_real *v;
    tally_real *w, *room; /* with update */
    double *traffic;      /* with update: seconds of the slowest rank */
} bench_arena;

typedef struct bench_contender {
    char name[160]; /* "gather codec=sign" */
    tally_exchange x;
    tally_span *plan;   /* owned */
    tally_view *agreed; /* one a span */
    size_t spans;
    bench_check check;
    bench_tie tie;
    const tally_sizes *weights; /* of a vote; NULL: equal */
    tally_rule rule;            /* with update */
    tally_step step;            /* of it */
    double *times;              /* seconds of the slowest rank, warm-ups first */
    double sent;                /* bytes, of the rank that sends most */
    double error; /* of the first repeat: later ones carry what it left behind */
} bench_contender;

/* Adds the tensors of one layout to another.  Returns TALLY_MEMORY. */
tally_status bench_layout_copy(const tally_layout *from, tally_layout *to);

/* Allocates vectors of so many bytes; comm (who may be fewer than all ranks), bucket,
 * update and records are set.  What fails leaves what bench_arena_close gives back.
 * Local.  Returns TALLY_MEMORY. */
tally_status bench_arena_open(bench_arena *a, size_t bytes);
void bench_arena_close(bench_arena *a);

/* One repeat of what memory alone asks of a vote: the gradient read once, the weights
 * read and written once, by all ranks at once.  Collective. */
tally_status bench_arena_traffic(bench_arena *a, uint64_t repeat);

/* The member that a spec ("vote:tie=zero") names.  Returns TALLY_OPTION. */
tally_status bench_exchange_find(const char *spec, const tally_about **about);

/* codec: of an exchange that has one, outlives the contender; NULL: fp32.  Collective.
 */
tally_status bench_contender_open(bench_contender *o, const char *spec,
                                  const char *codec, bench_arena *a);
void bench_contender_close(bench_contender *o);

/* One repeat, checked: collective, fails on all ranks when it went wrong on one. */
tally_status bench_contender_take(bench_contender *o, bench_arena *a, uint64_t repeat);

#endif
