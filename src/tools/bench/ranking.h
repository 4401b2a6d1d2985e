/* ranking.h — the rows of `tally bench train`, the best first, as JSON and as tables. */

#ifndef TALLY_CLI_BENCH_RANKING_H
#define TALLY_CLI_BENCH_RANKING_H

#include "tools/bench/html/html.h"
#include "tools/bench/runner/results.h"

enum { BENCH_STRATEGIES_MOST = 32 };

/* Fills the records of the rows that have not failed, and adds them to the result: as the sorted list
 * "rows", and the baseline as "one_host".  Returns TALLY_MEMORY. */
tally_status bench_rank(const bench_runner *r, json_t *result);

void bench_ranking_print_csv(const bench_runner *r, const json_t *rows);

/* The page's rows are those of its result and then the baseline; its context is the runner. */
void bench_ranking_write(html_page *p);
tally_status bench_ranking_draw(html_page *p); /* page.c */

#endif
