/* prepare.c — completes the request for a new run. */

#include "plan/plan.h"
#include "plan/request/inheritance.h"
#include "plan/resume/resume.h"

tally_status plan_prepare(settings *s, const json_t *start)
{
    TALLY_TRY(request_keep_flags(s));

    TALLY_TRY(request_inherit(s, start));
    return plan_resolve(s);
}
