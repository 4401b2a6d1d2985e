/* table.h — the cost of each strategy on each number of hosts, as text, CSV, JSON and HTML. */

#ifndef TALLY_TOOLS_BENCH_STRATEGIES_TABLE_H
#define TALLY_TOOLS_BENCH_STRATEGIES_TABLE_H

#include "comm/network.h"
#include "plan/cost/choice.h"
#include "tools/bench/strategies/job.h"

typedef struct strategies_row {
    const char *strategy;
    int hosts, ranks;
    int workers; /* the ranks that compute */
    int stages;  /* as from strategies_count_stages */
    double
        payload; /* bytes that a host sends to others in a step, as a mean over those of the run */
    double messages;      /* likewise */
    double step, compute; /* seconds; the latter as a mean over the workers */
    size_t layers;        /* the dense layers of the model */
    const tally_config *options;
    const char *method; /* in place of their abbreviation; or NULL */
    const auto_choice *choice;
    double speedup;   /* 0 or NAN: there is none */
    const char *link; /* as given, if the table compares several; else NULL */
} strategies_row;

/* What follows from a row, in every table. */
typedef struct strategies_figures {
    double exchange; /* seconds */
    double efficiency;
    double payload, messages; /* of a host that is not idle */
    int idle_hosts;
} strategies_figures;

/* The ranks that have layers, if the trainer passes one batch through them; otherwise 0. */
int strategies_count_stages(const tally_config *o, const tally_objective *net,
                            int ranks);

strategies_figures strategies_figures_of(const strategies_row *row);

/* The meaning of the columns, for the help and the page. */
#define STRATEGIES_LEGEND                                                                                \
    "bytes/host is the mean that a host sends to the others in a step, with packet headers.\n"           \
    "exchange is the time of a step in which a worker does not compute, but encodes, serves or waits.\n" \
    "efficiency is the share of all ranks' time in which they compute. idle hosts would not help.\n"     \
    "If async is sharded, each worker is also the server of a part of the weights. The ranks of a\n"     \
    "layer group of pdadmm divide the samples, and also exchange unquantized sums.\n"

#define STRATEGIES_SPEEDUP_NOTE                                                        \
    "speedup: allows for extra epochs, and is empty for ADMM; tally bench train compares accuracy"

typedef struct strategies_table {
    const strategies_job *job;
    const bench_call *call;
    tally_network network; /* of the most hosts */
    json_t *result;        /* owned */
} strategies_table;

/* basis: "predicted", "measured" or "simulated".  The caller closes the table. */
strategies_table strategies_table_open(const strategies_job *job,
                                       const bench_call *call, const char *basis,
                                       tally_network network);
void strategies_table_close(strategies_table *t);

/* These add to the assumptions, which stand above the rows. */
void strategies_assume(strategies_table *t, const char *format, ...) TALLY_PRINTF(2, 3);
void strategies_assume_model(strategies_table *t, size_t weights);
void strategies_assume_links(strategies_table *t, const char *basis);
void strategies_assume_transport(strategies_table *t, const tally_network *net);

/* Prints the assumptions, and a blank line. */
void strategies_print_assumptions(const strategies_table *t);

void strategies_add(strategies_table *t, const strategies_row *row);

/* Adds the current error as the reason why a strategy has no row, and clears it. */
void strategies_add_failure(strategies_table *t, const strategies_row *row,
                            const char *outcome);

/* Prints the table and writes its page.  Returns TALLY_OPTION if it has no row. */
tally_status strategies_report(strategies_table *t);

/* page.c */
tally_status strategies_page_write(const strategies_table *t);

#endif
