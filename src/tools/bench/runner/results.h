/* results.h — the result of a run as JSON, and statistics over the seeds of a row. */

#ifndef TALLY_TOOLS_BENCH_RUNNER_RESULTS_H
#define TALLY_TOOLS_BENCH_RUNNER_RESULTS_H

#include "tools/bench/runner/runner.h"

/* A result lacks the key of a NAN, and has null for an infinite number. */
void bench_set(json_t *result, const char *key, double x);
double bench_get(const json_t *result, const char *key);

/* Adds the recipe, the costs and, if the run has ended, its final quality.  Local. */
tally_status bench_result_add(json_t *result, const tally_run *run,
                              const bench_account *account, bool has_ended);

/* The key of the bytes of a purpose: to the target, or per step. */
const char *bench_purpose_key(int purpose, bool to_target);

/* Over the results that have the key; NAN if none has. */
bench_times bench_spread(const json_t *runs, const char *key);
double bench_mean(const json_t *runs, const char *key);

/* The value in the run whose `by` is the median, or the mean of the two such runs.  Unlike the
 * medians of some parts, these add up to that of their sum. */
double bench_middle(const json_t *runs, const char *by, const char *key);

/* Adds the recipe and the final quality of each seed to the row's record. */
tally_status bench_row_summarize(const bench_row *row);

#endif
