/* flags.h — plans a request with further flags, such as "--strategy vote --batch-size 64". */

#ifndef TALLY_TESTS_RUN_PLAN_FLAGS_H
#define TALLY_TESTS_RUN_PLAN_FLAGS_H

#include "base/status.h"
#include "plan/plan.h"

#include <stdio.h>

/* The caller closes the plan, after a failure too. */
static inline tally_status plan_with_flags(const settings *request,
                                           const plan_facts *facts, const char *flags,
                                           settings *plan)
{
    SCOPED_SETTINGS extended = {0};
    char name[64], value[256];
    int length;

    *plan = (settings){0};
    TALLY_TRY(tally_settings_copy(&extended, request, NULL));
    for (; flags && sscanf(flags, " --%63s %255s%n", name, value, &length) == 2;
         flags += length)
        TALLY_TRY(tally_settings_set(&extended, name, value));
    return plan_compute(&extended, facts, NULL, plan);
}

#endif
