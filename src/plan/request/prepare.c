/* prepare.c — completes the request for a new run. */

#include "plan/plan.h"
#include "plan/request/inheritance.h"
#include "plan/resume/resume.h"

tally_status plan_prepare(settings *s, const json_t *start)
{
    TALLY_TRY(request_keep_flags(s));
    if (!tally_settings_given(s, "recipe"))
        TALLY_TRY(tally_settings_set(s, "recipe", "auto"));

    s->request = (request_kind){.has_full_plan = true, .derives_precision = true};
    TALLY_TRY(request_inherit(s, start));
    return plan_resolve(s);
}
