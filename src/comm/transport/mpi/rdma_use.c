/* rdma_use.c — whether MPI uses the hosts' active RDMA ports.
 *
 * The first rank of each host sends a message to the next host, and reads the counters of the
 * ports before and after.  They count for all processes, and IP over InfiniBand too, so they
 * can prove only that a port is idle. */

#include "comm/transport/mpi/rdma_use.h"

#include "base/allocation.h"
#include "base/system/interface.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/nodes.h"
#include "comm/tags.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/library.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* The message takes at least 29 packets, even with jumbo frames. */
enum { BYTES = 256 << 10, MIN_PACKETS = 16 };

/* A process may have many communicators, but one warning is enough. */
static atomic_bool has_probed;

static tally_status send_to_next_host(tally_comm *c, unsigned char *buffer)
{
    const tally_nodes *t = c->topology;
    const int next = tally_nodes_rank(t, (t->node[c->rank] + 1) % t->count, 0),
              previous =
                  tally_nodes_rank(t, (t->node[c->rank] + t->count - 1) % t->count, 0);
    tally_request send = {0};

    TALLY_TRY(tally_isend(c, next, RDMA_PROBE_TAG, buffer, BYTES, &send));
    tally_status status =
        tally_receive(c, previous, RDMA_PROBE_TAG, buffer + BYTES, BYTES);

    if (!status) status = tally_wait(c, &send, NULL);
    tally_abandon(c, &send);
    return status;
}

static void classify(tally_rdma_use *use, const tally_fabric_port *before,
                     const tally_fabric_port *after)
{
    const bool is_counted = strcmp(before->name, after->name) == 0 &&
                            (before->packets >= 0 || before->bytes >= 0);
    const bool is_busy =
        is_counted && (after->packets - before->packets >= MIN_PACKETS ||
                       after->bytes - before->bytes >= BYTES / 4);
    char *list = is_busy ? use->busy : is_counted ? use->idle : use->uncounted;
    size_t used = strlen(list);

    tally_text_append(list, sizeof use->busy, &used, "%s%s", used ? ", " : "",
                      after->name);
}

tally_status tally_rdma_probe(tally_comm *c, tally_rdma_use *use)
{
    /* The kernel caches hw_counters for 10 ms. */
    static const struct timespec cache_time = {.tv_nsec = 30000000};
    tally_fabric_port before[TALLY_FABRIC_MAX_PORTS] = {0},
                      after[TALLY_FABRIC_MAX_PORTS];

    *use = (tally_rdma_use){.transport = tally_transport_of(c)};
    if (c->nodes == 1) return TALLY_OK;
    TALLY_SCOPED unsigned char *buffer = tally_allocate(2, BYTES);

    TALLY_TRY(tally_agree(c, buffer ? TALLY_OK
                                    : TALLY_FAIL(MEMORY, "no memory for a message")));
    if (c->topology->place[c->rank] > 0) return TALLY_OK;
    const bool has_ports = tally_fabric_ports(before) > 0;

    has_probed = true;
    TALLY_TRY(send_to_next_host(c, buffer));
    if (!has_ports) return TALLY_OK;
    nanosleep(&cache_time, NULL);
    for (int k = 0, count = tally_fabric_ports(after); k < count; k++)
        classify(use, &before[k], &after[k]);
    return TALLY_OK;
}

bool tally_rdma_is_unused(const tally_rdma_use *use, const char *host, char *text,
                          size_t capacity)
{
    if (!use->transport.is_tcp && (use->busy[0] || use->uncounted[0])) return false;
    const char *ports = use->idle[0]   ? use->idle
                        : use->busy[0] ? use->busy
                                       : use->uncounted;

    snprintf(text, capacity,
             "%s; RDMA port %s of %s is active, but MPI sends no RDMA traffic on it",
             use->transport.name, ports, host);
    return ports[0] != '\0';
}

const char *tally_rdma_advice(void)
{
    return tally_library_kind() == TALLY_OPEN_MPI
               ? "load the site's MPI, or select its transport, such as mpirun --mca pml ucx; "
                 "check UCX_TLS and UCX_NET_DEVICES"
               : "load the site's MPI; check UCX_TLS, UCX_NET_DEVICES and FI_PROVIDER";
}

bool tally_rdma_wants_check(const tally_comm *c)
{
    tally_fabric_port ports[TALLY_FABRIC_MAX_PORTS];
    tally_interface chosen;
    uint64_t rank = 0;

    tally_launcher_rank(getenv, &rank);
    if (rank > 0 || has_probed || tally_fabric_ports(ports) == 0 ||
        strcmp(tally_transport_of(c).name, "none") == 0)
        return false;
    /* A tunnel has its own warning. */
    return tally_interface_find(getenv(TALLY_INTERFACE), &chosen) == TALLY_OK &&
           !chosen.is_tunnel;
}

tally_status tally_rdma_check(tally_comm *c)
{
    tally_rdma_use use;
    char host[64] = "", text[512];

    TALLY_TRY(tally_rdma_probe(c, &use));
    gethostname(host, sizeof host - 1);
    if (c->rank == 0 && tally_rdma_is_unused(&use, host, text, sizeof text))
        fprintf(stderr, "tally: warning: %s: %s\n", text, tally_rdma_advice());
    return TALLY_OK;
}
