/* clocks.c — whether the hosts' clocks agree: those of files and logs, not of steps. */

#include "base/digits.h"
#include "comm/comm.h"
#include "tools/doctor/doctor.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

static const double tolerated = 1; /* second */

/* *offset <- the seconds of the day, less those that all ranks have in common. */
static tally_status look(const doctor *d, void *offset)
{
    struct timespec now;

    TALLY_TRY(tally_comm_set_clock(d->comm));
    clock_gettime(CLOCK_REALTIME, &now);
    *(double *)offset =
        (double)now.tv_sec + 1e-9 * (double)now.tv_nsec - tally_common_now(d->comm);
    return TALLY_OK;
}

static void judge(doctor *d, const void *all)
{
    const double *offset = all;
    double most = 0;
    int worst = 0;

    if (d->comm->nodes == 1) return;
    for (int i = 1; i < d->comm->size; i++) {
        double apart = fabs(offset[i] - offset[0]);

        if (apart > most) most = apart, worst = i;
    }
    if (most <= tolerated) {
        doctor_say(d, DOCTOR_OK, NULL, "the hosts' clocks are within %.2g s", most);
        return;
    }
    doctor_say(
        d, DOCTOR_WARNING,
        cli_format(&d->texts, "on %s: timedatectl set-ntp true", d->places[worst].host),
        "the clock of %s is %s s %s that of %s: timestamps of files and logs differ",
        d->places[worst].host, TALLY_DIGITS(most, 3),
        offset[worst] > offset[0] ? "ahead of" : "behind", d->places[0].host);
}

const doctor_check tally_check_clocks = {"clocks", "whether the hosts' clocks agree",
                                         sizeof(double), look, judge};
