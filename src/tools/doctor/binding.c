/* binding.c — ranks on too few processors while others are idle: run/health/binding.c judges.
 */

#include "tools/doctor/doctor.h"

/* Whether a variable says how many threads; the bindings are known already. */
static tally_status look(const doctor *, void *sets_threads)
{
    *(bool *)sets_threads = tally_binding_sets_threads();
    return TALLY_OK;
}

static void judge(doctor *d, const void *all)
{
    const tally_binding *b = d->bindings;
    int ranks = d->comm->size;
    tally_advice advice = {.fix = ""};

    const bool *sets_threads = all;

    if (tally_binding_starves(b, ranks, d->launcher, &advice) ||
        tally_binding_collides(b, ranks, d->launcher, &advice))
        doctor_say(d, DOCTOR_WRONG, advice.fix, "%s", advice.said);
    else if (!*sets_threads && tally_binding_idles(b, ranks, d->launcher, &advice))
        doctor_say(d, DOCTOR_WARNING, advice.fix, "%s", advice.said);
    else if (tally_binding_wanders(b, ranks, d->launcher, &advice))
        doctor_say(d, DOCTOR_WARNING, advice.fix, "%s", advice.said);
    else
        doctor_say(d, DOCTOR_OK, NULL, "CPU binding leaves no rank short of CPUs");
}

const doctor_check tally_check_binding = {
    "binding", "CPU binding: ranks that share CPUs, or have fewer CPUs than threads",
    sizeof(bool), look, judge};
