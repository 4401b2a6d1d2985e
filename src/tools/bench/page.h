/* page.h — the result of `tally bench train` as an HTML page. */

#ifndef TALLY_TOOLS_BENCH_PAGE_H
#define TALLY_TOOLS_BENCH_PAGE_H

#include "tools/bench/bench.h"

/* Whether a page could be written there.  Returns TALLY_OPTION or TALLY_FILE. */
tally_status bench_page_check(const char *path);

/* result: what --json prints, with at least one row.  Returns TALLY_FILE or TALLY_MEMORY. */
tally_status bench_page_write(const char *path, const json_t *result,
                              const bench_call *call);

#endif
