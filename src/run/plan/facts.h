/* facts.h — measures the facts of a plan in a run. */

#ifndef TALLY_RUN_PLAN_FACTS_H
#define TALLY_RUN_PLAN_FACTS_H

#include "plan/facts.h"

/* The facts of a run with an open trainer and data, without the limits that the ranks agree on.  Local. */
plan_facts plan_facts_of(const tally_run *run);

#endif
