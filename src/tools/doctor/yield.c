/* yield.c — whether ranks that wait give up their processor where they share one.
 *
 * Between 4 ranks on 2 processors a sum of 4 bytes took 28 ms without, 0.04 ms with it. */

#include "comm/transport/mpi/library.h"
#include "tools/doctor/doctor.h"

#include <string.h>

static const char setting[] = "mpi_yield_when_idle"; /* Open MPI's */

typedef struct record {
    char value[8]; /* "": this MPI has no such setting */
} record;

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;

    (void)d;
    tally_library_setting(setting, r->value, sizeof r->value);
    return TALLY_OK;
}

static void judge(doctor *d, const void *all)
{
    const record *r = all;
    bool shared = false;

    for (int i = 0; i < d->comm->size; i++) {
        tally_crowd c = doctor_crowd(d, i);

        if ((size_t)c.ranks <= c.allowed) continue;
        shared = true;
        if (strcmp(r[i].value, "1") == 0) continue;
        doctor_say(d, r[i].value[0] ? DOCTOR_WRONG : DOCTOR_WARNING,
                   r[i].value[0] ? doctor_fix_setting(d, setting, "1")
                                 : "use no more ranks than CPUs, or use Open MPI",
                   "%s busy-waits in MPI on a CPU that other ranks need",
                   doctor_who(d, i));
        return;
    }
    if (shared) doctor_say(d, DOCTOR_OK, NULL, "waiting ranks yield their CPUs");
}

const doctor_check tally_check_yield = {
    "yield", "whether waiting ranks yield the CPUs that they share", sizeof(record),
    look, judge};
