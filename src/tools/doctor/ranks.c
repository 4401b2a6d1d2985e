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

const char *doctor_processors(doctor *d, const tally_crowd *c)
{
    if (c->quota > 0)
        return cli_format(&d->texts, "quota of %.3g CPU%s", c->quota,
                          c->quota > 1 ? "s" : "");
    return cli_format(&d->texts, "%zu CPU%s", c->allowed,
                      tally_text_plural(c->allowed));
}

static void judge(doctor *d, const void *all)
{
    const tally_crowd *crowds = all;

    for (int r = 0; r < d->comm->size; r++) {
        const tally_crowd *c = &crowds[r];

        if (!c->allowed || (size_t)c->ranks <= c->allowed) continue;
        const char *fix = cli_format(&d->texts, "-n %zu, or more hosts",
                                     c->allowed * (size_t)(d->comm->size / c->ranks));
        doctor_say(d, DOCTOR_WARNING, fix,
                   "%d ranks share the %s on the machine of %s: it is oversubscribed",
                   c->ranks, doctor_processors(d, c), doctor_who(d, r));
        return;
    }
    doctor_say(d, DOCTOR_OK, NULL, "each rank has its own CPU");
}

const doctor_check tally_check_ranks = {"ranks",
                                        "whether there are enough CPUs for the ranks",
                                        sizeof(tally_crowd), look, judge};
