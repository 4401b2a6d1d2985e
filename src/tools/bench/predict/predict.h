/* predict.h — what the parts of `tally bench predict` share. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_PREDICT_H
#define TALLY_TOOLS_BENCH_PREDICT_PREDICT_H

#include "comm/transport/sim/sim.h"
#include "plan/cost/conditions.h"
#include "tools/bench/predict/goodput.h"
#include "tools/bench/predict/plan.h"
#include "tools/bench/strategies/job.h"

enum { BENCH_MAX_RANKS = 1 << 24, BENCH_MAX_COLUMNS = 16 };

/* The command line, as text and parsed. */
typedef struct bench_request {
    const char *rank_words, *net_words, *scaling, *factor_words;
    const char *product_words, *memory_words;
    bench_given given;
    cli_sizes ranks;         /* of --ranks, ascending */
    uint64_t ranks_per_host; /* 0: not given */
    uint64_t stages;         /* of --pipeline */
    sim net;                 /* of --net or --link */
    tally_protocol protocol; /* that --link names */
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
    bench_cluster cluster;
    cli_sizes ranks; /* for which it predicts, ascending */
    json_t *notes;   /* owned: an array of strings */
    json_t *plans;   /* owned: an array of choices of --strategy auto */
    int base_ranks;  /* of one host; 1 if no row has a second host */
    double one_host; /* their samples per second: the base of every speedup */
    bench_step best; /* of the rows so far */
    int best_ranks;
    auto_timings first_timings;
    cli_column columns[BENCH_MAX_COLUMNS + 1]; /* of the table */
    cli_table table;
} bench_predictor;

/* request.c: checks the arguments and parses them into j->ranks, net, given and
 * failure_model.  Returns TALLY_OPTION. */
tally_status bench_request_read(bench_request *j);

/* forecast.c: opens the table and writes a row for each exchange and number of ranks,
 * or the goodput with --failures.  Fills b->notes. */
void bench_forecast_write(bench_predictor *b, cli_style style);

/* forecast.c: the speedup of a row.  The conclusion names the best row; the caller owns it. */
double bench_rank_row(bench_predictor *b, const bench_step *s, int ranks);
json_t *bench_conclusion(const bench_predictor *b);

/* best_plan.c: adds the choice of --strategy auto to b->plans and b->notes; or the time of a given method. */
void bench_note_best_plan(bench_predictor *b, int ranks);

/* strategies.c: prints the table of the four strategies, once b->plan is measured. */
tally_status bench_predict_strategies(bench_predictor *b);

/* pipeline.c: prints all of a prediction with --pipeline, once b->plan is measured. */
tally_status bench_predict_pipeline(bench_predictor *b);

/* hardware.c: the rates of b->plan.core, and the links of b->cluster. */
tally_network bench_largest_network(const bench_predictor *b);
const char *bench_rate_basis(const bench_predictor *b, double given);
void bench_print_core(const bench_predictor *b);
void bench_print_links(const bench_predictor *b);
json_t *bench_describe_links(const bench_predictor *b);

/* Sentences about the assumptions that may dominate the times; the caller owns the array. */
json_t *bench_describe_limits(const bench_predictor *b);

#endif
