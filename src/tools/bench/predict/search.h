/* search.h — the plan and the search of tally train, on the ranks of a prediction. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_SEARCH_H
#define TALLY_TOOLS_BENCH_PREDICT_SEARCH_H

#include "plan/cost/search.h"
#include "plan/request/settings.h"
#include "tools/bench/predict/step.h"

auto_conditions bench_conditions(const bench_plan *p, const settings *request,
                                 tally_network network);

/* Whether tally train would search among methods for the request. */
bool bench_searches(const auto_conditions *c);

/* Completes the conditions, and gives their job the chosen method's `work` and `serve`.
 * *choice stays as it is if no plan has a cost. */
tally_status bench_search(auto_conditions *c, const bench_plan *p, auto_choice *choice);

/* *plan <- the options with which tally train would run; the caller closes them, after a failure too. */
tally_status bench_plan_run(auto_conditions *c, const bench_plan *p,
                            auto_choice *choice, settings *plan);

#endif
