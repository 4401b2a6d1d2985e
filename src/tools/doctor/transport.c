/* transport.c — MPI's transport, and whether it uses the hosts' RDMA ports.
 *
 * The first rank of each host sends a message to the next host, and reads the counters of the
 * ports before and after.  They count for all processes, and IP over InfiniBand too, so they
 * can prove only that a port is idle. */

#include "comm/transport/mpi/transport.h"

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/library.h"
#include "tools/doctor/doctor.h"

#include <string.h>
#include <time.h>

/* The message takes at least 29 packets, even with jumbo frames. */
enum { BYTES = 256 << 10, MIN_PACKETS = 16, TAG = TALLY_TAG(TALLY_USER, 0) };

typedef struct record {
    tally_transport transport;
    char busy[96], idle[96], uncounted[96]; /* active ports: "mlx5_0:1, mlx5_1:1" */
} record;

static tally_status send_to_next_host(const doctor *d, unsigned char *buffer)
{
    tally_comm *c = d->comm;
    const int hosts = c->topology->count, host = c->topology->node[c->rank];
    tally_request send = {0};

    TALLY_TRY(tally_isend(c, doctor_leader(d, (host + 1) % hosts), TAG, buffer, BYTES,
                          &send));
    tally_status status = tally_receive(c, doctor_leader(d, (host + hosts - 1) % hosts),
                                        TAG, buffer + BYTES, BYTES);

    if (!status) status = tally_wait(c, &send, NULL);
    tally_abandon(c, &send);
    return status;
}

static void classify(record *r, const tally_fabric_port *before,
                     const tally_fabric_port *after)
{
    const bool is_counted = strcmp(before->name, after->name) == 0 &&
                            (before->packets >= 0 || before->bytes >= 0);
    const bool is_busy =
        is_counted && (after->packets - before->packets >= MIN_PACKETS ||
                       after->bytes - before->bytes >= BYTES / 4);
    char *list = is_busy ? r->busy : is_counted ? r->idle : r->uncounted;
    size_t used = strlen(list);

    tally_text_append(list, sizeof r->busy, &used, "%s%s", used ? ", " : "",
                      after->name);
}

static tally_status look(const doctor *d, void *mine)
{
    /* The kernel caches hw_counters for 10 ms. */
    static const struct timespec cache_time = {.tv_nsec = 30000000};
    record *r = mine;
    tally_fabric_port before[TALLY_FABRIC_MAX_PORTS] = {0},
                      after[TALLY_FABRIC_MAX_PORTS];

    r->transport = tally_transport_of(d->comm);
    if (d->comm->nodes == 1) return TALLY_OK;
    TALLY_SCOPED unsigned char *buffer = tally_allocate(2, BYTES);

    TALLY_TRY(tally_agree(
        d->comm, buffer ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a message")));
    if (!doctor_leads(d, d->comm->rank)) return TALLY_OK;
    const bool has_ports = tally_fabric_ports(before) > 0;

    TALLY_TRY(send_to_next_host(d, buffer));
    if (!has_ports) return TALLY_OK;
    nanosleep(&cache_time, NULL);
    for (int k = 0, count = tally_fabric_ports(after); k < count; k++)
        classify(r, &before[k], &after[k]);
    return TALLY_OK;
}

/* The active ports of a host on which MPI certainly uses none; else NULL. */
static const char *unused_ports(const record *r)
{
    if (!r->transport.is_tcp && (r->busy[0] || r->uncounted[0])) return NULL;
    return r->idle[0]        ? r->idle
           : r->busy[0]      ? r->busy
           : r->uncounted[0] ? r->uncounted
                             : NULL;
}

static const char *rdma_fix(void)
{
    return tally_library_kind() == TALLY_OPEN_MPI
               ? "load the site's MPI, or select its transport, such as mpirun --mca pml ucx; "
                 "check UCX_TLS and UCX_NET_DEVICES"
               : "load the site's MPI; check UCX_TLS, UCX_NET_DEVICES and FI_PROVIDER";
}

/* Reports the first host with unused ports, and returns whether there is one. */
static bool tell_unused_ports(doctor *d, const record *all)
{
    for (int r = 0; r < d->comm->size; r++) {
        const char *ports = unused_ports(&all[r]);

        if (!ports) continue;
        doctor_say(
            d, DOCTOR_WARNING, rdma_fix(),
            "%s; RDMA port %s of %s is active, but MPI sends no RDMA traffic on it",
            all[r].transport.name, ports, d->places[r].host);
        return true;
    }
    return false;
}

static void judge(doctor *d, const void *records)
{
    const record *all = records;

    if (strcmp(all->transport.name, "none") == 0) return;
    for (int r = 0; r < d->comm->size; r++)
        d->may_use_rdma |=
            !all[r].transport.is_tcp && (all[r].busy[0] || all[r].uncounted[0]);
    if (tell_unused_ports(d, all)) return;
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
