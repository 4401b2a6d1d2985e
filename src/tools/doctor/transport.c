/* transport.c — MPI's transport, and whether it uses the hosts' RDMA ports. */

#include "comm/transport/mpi/rdma_use.h"
#include "tools/doctor/doctor.h"

#include <string.h>

typedef tally_rdma_use record;

static tally_status look(const doctor *d, void *mine)
{
    return tally_rdma_probe(d->comm, mine);
}

static void judge(doctor *d, const void *records)
{
    const record *all = records;
    char text[512];

    if (strcmp(all->transport.name, "none") == 0) return;
    for (int r = 0; r < d->comm->size; r++)
        d->may_use_rdma |=
            !all[r].transport.is_tcp && (all[r].busy[0] || all[r].uncounted[0]);
    for (int r = 0; r < d->comm->size; r++)
        if (tally_rdma_is_unused(&all[r], d->places[r].host, text, sizeof text)) {
            doctor_say(d, DOCTOR_WARNING, tally_rdma_advice(), "%s", text);
            return;
        }
    if (all->busy[0])
        doctor_say(d, DOCTOR_OK, NULL, "%s; RDMA port %s carries traffic%s%s",
                   all->transport.name, all->busy, all->idle[0] ? "; idle: " : "",
                   all->idle);
    else if (all->uncounted[0])
        doctor_say(d, DOCTOR_OK, NULL,
                   "%s; RDMA port %s has no counters, so its use is unknown",
                   all->transport.name, all->uncounted);
    else
        doctor_say(d, DOCTOR_OK, NULL, "%s", all->transport.name);
}

const doctor_check tally_check_transport = {
    "transport", "MPI's transport, and whether it uses the active RDMA ports",
    sizeof(record), look, judge};
