/* ranks.c — whether there are more ranks than processors.
 *
 * A quota of processor time counts: it stops all ranks for the rest of a period, 0.1 s,
 * once they have used it up. */

#include "base/text.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>

static tally_status look(const doctor *d, void *mine)
{
    *(tally_crowd *)mine = doctor_crowd(d, d->comm->rank);
    return TALLY_OK;
}

const char *doctor_processors(const tally_crowd *c, char text[48])
{
    if (c->quota > 0)
        snprintf(text, 48, "quota of %.3g CPU%s", c->quota, c->quota > 1 ? "s" : "");
    else
        snprintf(text, 48, "%zu CPU%s", c->allowed, tally_text_plural(c->allowed));
    return text;
}

static void judge(doctor *d, const void *all)
{
    const tally_crowd *crowds = all;
    char fix[64], who[96], processors[48];

    for (int r = 0; r < d->comm->size; r++) {
        const tally_crowd *c = &crowds[r];

        if (!c->allowed || (size_t)c->ranks <= c->allowed) continue;
        snprintf(fix, sizeof fix, "-n %zu, or more hosts",
                 c->allowed * (size_t)(d->comm->size / c->ranks));
        doctor_say(d, DOCTOR_WARNING, fix,
                   "%d ranks share the %s on the machine of %s: it is oversubscribed",
                   c->ranks, doctor_processors(c, processors),
                   cli_places_name(d->comm, d->places, r, who));
        return;
    }
    doctor_say(d, DOCTOR_OK, NULL, "each rank has its own CPU");
}

const doctor_check tally_check_ranks = {"ranks",
                                        "whether there are enough CPUs for the ranks",
                                        sizeof(tally_crowd), look, judge};
