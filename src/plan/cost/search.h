/* search.h — the plan with the shortest time to one host's quality.
 *
 * All functions are local, and depend only on their arguments. */

#ifndef TALLY_PLAN_COST_SEARCH_H
#define TALLY_PLAN_COST_SEARCH_H

#include "plan/cost/choice.h"
#include "plan/cost/prediction.h"

/* The request with its base method on so many hosts. */
auto_plan auto_default_plan(const auto_conditions *c, int hosts);

/* The seconds of that on one host.  If the steps are given, it takes so many samples instead. */
double auto_one_host_seconds(const auto_conditions *c, double samples);

/* Among the default plan and the methods of c->part. */
auto_plan auto_best_plan(const auto_conditions *c);

void auto_keep_better(auto_plan *best, auto_plan plan);

/* The options of a plan, which replace the strategy. */
plan_candidate auto_candidate_of(const auto_conditions *c, const auto_plan *plan);

/* explanation.c: completes a choice that has its seconds. */
void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice);

/* Whether --strategy async leaves a run as it is, although the search has found this choice. */
bool auto_keeps_server_defaults(const auto_conditions *c, const auto_choice *choice);

#endif
