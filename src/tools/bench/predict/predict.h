/* predict.h — what the parts of `tally bench predict` share. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_PREDICT_H
#define TALLY_TOOLS_BENCH_PREDICT_PREDICT_H

#include "comm/transport/sim/sim.h"
#include "plan/cost/conditions.h"
#include "tools/bench/predict/goodput.h"
#include "tools/bench/predict/plan.h"
#include "tools/bench/strategies/job.h"

enum { BENCH_MAX_RANKS = 1 << 24, BENCH_MAX_COLUMNS = 17 };

/* The command line, as text and parsed. */
typedef struct bench_request {
    const char *rank_words, *net_words, *scaling, *factor_words;
    const char *product_words, *memory_words, *pcie_words, *gpu_memory_words;
    bench_given given;
    cli_sizes ranks;         /* of --ranks, ascending */
    uint64_t ranks_per_host; /* 0: not given */
    uint64_t stages;         /* of --pipeline */
    const char *link_words[STRATEGIES_MAX_LINKS + 1];
    sim nets[STRATEGIES_MAX_LINKS]; /* of --net, with each --link */
    size_t link_count;              /* at least 1 */
    bench_failure_flags failure_flags;
    bench_failures failure_model; /* between is 0 without --failures */
    json_t *options;              /* of the run that is measured; owned */
    bench_call call;
    strategies_job strategies;
    bool has_strategies; /* the flags describe the job of the four strategies */
    bool shows_all;      /* every method and column */
} bench_request;

/* The state of `bench predict` on one rank. */
typedef struct bench_predictor {
    const bench_request *job;
    tally_comm *comm;
    bench_plan plan;
    strategies_table strategies; /* also has the assumptions of the other tables */
    bench_cluster clusters[STRATEGIES_MAX_LINKS]; /* which differ only in the link */
    cli_sizes ranks;                              /* for which it predicts, ascending */
    json_t *notes;                                /* owned: an array of strings */
    json_t *plans;       /* owned: an array of choices of --strategy auto */
    int base_ranks;      /* of one host; 1 if no row has a second host */
    bench_step one_host; /* their step: the base of every speedup */
    bench_step best;     /* of the rows so far */
    double best_speedup;
    int best_ranks;
    const bench_cluster *best_cluster;
    auto_timings first_timings;
    cli_column columns[BENCH_MAX_COLUMNS + 1]; /* of the table */
    cli_table table;
} bench_predictor;

/* request.c: checks the arguments and parses them into j->ranks, nets, given and
 * failure_model.  Returns TALLY_OPTION. */
tally_status bench_request_read(bench_request *j);

/* forecast.c: opens the table and writes a row for each exchange and number of ranks,
 * or the goodput with --failures.  Fills b->notes. */
void bench_forecast_write(bench_predictor *b, cli_style style);

/* forecast.c: the speedup of a row, or NAN.  The conclusion names the row with the highest; the caller
 * owns it. */
double bench_rank_row(bench_predictor *b, const bench_cluster *c, const bench_step *s,
                      int ranks);
json_t *bench_conclusion(const bench_predictor *b);

/* best_plan.c: adds a note that begins with the ranks and the link. */
void bench_note(bench_predictor *b, const bench_cluster *c, int ranks,
                const char *format, ...) TALLY_PRINTF(4, 5);

/* best_plan.c: adds the choice of --strategy auto to b->plans and b->notes; or the time of a given method. */
void bench_note_best_plan(bench_predictor *b, const bench_cluster *c, int ranks);

/* strategies.c: prints the table of the four strategies, once b->plan is measured. */
tally_status bench_predict_strategies(bench_predictor *b);

/* pipeline.c: prints all of a prediction with --pipeline, once b->plan is measured. */
tally_status bench_predict_pipeline(bench_predictor *b);

/* assumptions.c: the network of the most ranks, with one of the links. */
tally_network bench_largest_network(const bench_predictor *b, size_t link);

/* assumptions.c: adds those about the computation and the links. */
void bench_assume(const bench_predictor *b, strategies_table *t);
json_t *bench_describe_links(const bench_predictor *b);

#endif
