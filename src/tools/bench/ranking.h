/* ranking.h — the rows of `tally bench train`, the best first, as JSON and as tables. */

#ifndef TALLY_CLI_BENCH_RANKING_H
#define TALLY_CLI_BENCH_RANKING_H

#include "tools/bench/runner/results.h"

enum { BENCH_STRATEGIES_MOST = 32 };

/* Fills the records of the rows that have not failed, and adds them to the result: as the sorted list
 * "rows", and the baseline as "one_host".  Returns TALLY_MEMORY. */
tally_status bench_rank(const bench_runner *r, json_t *result);

/* rows: those of the result, and in text then the baseline. */
void bench_ranking_print(const bench_runner *r, const json_t *rows, cli_style style);

#endif
