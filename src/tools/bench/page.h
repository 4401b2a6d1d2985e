/* page.h — the result of `tally bench train` as an HTML page. */

#ifndef TALLY_TOOLS_BENCH_PAGE_H
#define TALLY_TOOLS_BENCH_PAGE_H

#include "tools/bench/html/html.h"

/* result: what --json prints, with at least one row.  Returns TALLY_FILE or TALLY_MEMORY. */
tally_status bench_page_write(html_output output, const json_t *result,
                              const json_t *rows, const bench_call *call);

#endif
