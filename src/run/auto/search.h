/* search.h — the plan with the shortest time to one host's quality.
 *
 * All functions are local, and depend only on their arguments. */

#ifndef TALLY_RUN_AUTO_SEARCH_H
#define TALLY_RUN_AUTO_SEARCH_H

#include "run/auto/choice.h"
#include "run/auto/prediction.h"

/* The request with its base method on so many hosts. */
auto_plan auto_default_plan(const auto_conditions *c, int hosts);

/* The seconds of that on one host.  If the steps are given, it takes so many samples instead. */
double auto_one_host_seconds(const auto_conditions *c, double samples);

/* Among the default plan and the methods of c->part. */
auto_plan auto_best_plan(const auto_conditions *c);

void auto_keep_better(auto_plan *best, auto_plan plan);

/* Writes the flags of a plan, which replace the strategy. */
void auto_write_flags(const auto_conditions *c, const auto_plan *plan,
                      char flags[AUTO_FLAGS_MAX]);

/* explanation.c: completes a choice that has its seconds. */
void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice);

/* auto.c: whether --strategy async leaves a run as it is, although the search has found this choice. */
bool auto_keeps_server_defaults(const auto_conditions *c, const auto_choice *choice);

#endif
