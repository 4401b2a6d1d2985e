/* result.h — the result of `tally bench scaling`: its JSON, and the tables and page made from it. */

#ifndef TALLY_TOOLS_BENCH_SCALING_RESULT_H
#define TALLY_TOOLS_BENCH_SCALING_RESULT_H

#include "tools/bench/html/html.h"
#include "tools/bench/scaling/measurement.h"

/* The parts of the time, in the order of scaling_divide, and then a NULL key. */
extern const cli_column scaling_parts[SCALING_PARTS + 1];

/* Adds the figures of these runs to a row.  Returns TALLY_MEMORY. */
tally_status scaling_row_fill(json_t *row, const json_t *runs, const json_t *baseline);

/* needs_quality: among those that keep the quality of the first. */
const json_t *scaling_fastest_row(const json_t *rows, bool needs_quality);

void scaling_print_csv(const json_t *rows);
void scaling_write_tables(html_page *p);
tally_status scaling_draw(html_page *p); /* page.c */

#endif
