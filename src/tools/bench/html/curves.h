/* curves.h — learning curves on a benchmark's page. */

#ifndef TALLY_TOOLS_BENCH_HTML_CURVES_H
#define TALLY_TOOLS_BENCH_HTML_CURVES_H

#include "tools/bench/html/html.h"

/* Draws the result's "curves", which has a list for each row's name: the chart's metric against the
 * "step", "seconds" and "bytes" of each point.  Adds to the open row of plots. */
tally_status html_curves(html_page *p, const report_chart *chart);

#endif
