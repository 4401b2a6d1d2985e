/* mtu.c — whether packets of full size pass between the hosts.
 *
 * If a path silently drops them, TCP connects and delivers small messages, and hangs at
 * the first large one.  The doctor would hang too, so it sends datagrams of that size
 * first.  Like TCP, they adapt to a smaller MTU that ICMP reports. */

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "tools/doctor/doctor.h"
#include "tools/doctor/interfaces.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

enum {
    SAFE_MTU = 1280, /* what IPv6 requires of every link */
    MAX_MTU = 9216,
    HEADERS = 28,           /* IPv4 and UDP */
    WIREGUARD_HEADERS = 60, /* over IPv4 */
    ROUNDS = 8,
    SLICES = 4,
    SLICE_MS = 25
};

/* ---- the probe: each host sends to the next one ---- */

/* The comm's topology is not explored yet. */
static bool is_first_on_host(const tally_datagrams *channel, int rank)
{
    for (int r = 0; r < rank; r++)
        if (channel->peers[r].host == channel->peers[rank].host) return false;
    return true;
}

static int next_host(const tally_datagrams *channel)
{
    int rank = (channel->me + 1) % channel->size;

    while (!is_first_on_host(channel, rank))
        rank = (rank + 1) % channel->size;
    return rank;
}

static void send_probe(const tally_datagrams *channel, int to, int size)
{
    static const char zeros[MAX_MTU];

    for (size_t k = 0; k < channel->stride; k++) {
        const struct in6_addr *address =
            &channel->addresses[(size_t)to * channel->stride + k];

        if (IN6_IS_ADDR_V4MAPPED(address))
            tally_udp_send(&channel->socket, address, (uint16_t)channel->peers[to].port,
                           zeros, (size_t)(size - HEADERS));
    }
}

static bool receive_probe(const tally_datagrams *channel, int size)
{
    struct pollfd input = {.fd = channel->socket.fd, .events = POLLIN};
    ssize_t bytes;
    char byte;

    for (int slice = 0; slice < SLICES; slice++) {
        poll(&input, 1, SLICE_MS);
        while ((bytes = recv(input.fd, &byte, 1, MSG_TRUNC)) >= 0)
            if (bytes == size - HEADERS) return true;
    }
    return false;
}

/* *min <- the smallest of the ranks' values. */
static tally_status find_min(tally_comm *c, int mine, int *min)
{
    TALLY_SCOPED int *all = NULL;

    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, &all));
    *min = mine;
    for (int r = 0; r < c->size; r++)
        if (all[r] < *min) *min = all[r];
    return TALLY_OK;
}

/* *missed <- the first rank that gets no packet of this size, or the number of ranks. */
static tally_status probe(const doctor *d, const tally_datagrams *channel, int size,
                          int *missed)
{
    tally_comm *c = d->comm;
    bool leads = is_first_on_host(channel, c->rank), received = !leads;

    *missed = 0;
    for (int round = 0; round < ROUNDS && *missed < c->size; round++) {
        if (leads) send_probe(channel, next_host(channel), size);
        TALLY_TRY(comm_barrier(c));
        received = received || receive_probe(channel, size);
        TALLY_TRY(find_min(c, received ? c->size : c->rank, missed));
    }
    return TALLY_OK;
}

tally_status doctor_probe_mtu(doctor *d, const tally_datagrams *channel)
{
    static const int smaller[] = {1500, 1420, 1360, SAFE_MTU};
    doctor_interfaces list;
    int mtu = 0, missed = 0, also_missed = 0;

    doctor_list_interfaces(&list);
    const doctor_interface *own = doctor_min_mtu(&list);
    TALLY_TRY(find_min(d->comm, own ? own->mtu : 0, &mtu));
    if (mtu <= SAFE_MTU) return TALLY_OK;
    if (mtu > MAX_MTU) mtu = MAX_MTU;
    TALLY_TRY(probe(d, channel, mtu, &missed));
    if (missed == d->comm->size) {
        d->probed_mtu = mtu;
        return TALLY_OK;
    }
    for (size_t k = 0; k < sizeof smaller / sizeof *smaller; k++) {
        if (smaller[k] >= mtu) continue;
        TALLY_TRY(probe(d, channel, smaller[k], &also_missed));
        if (also_missed < d->comm->size) continue;
        return tally_agree(
            d->comm,
            TALLY_FAIL(
                MISMATCH,
                "doctor: packets of %d bytes reach host %s, but those of the MTU "
                "of %d do not, so MPI would hang; on every host, run: sudo ip "
                "link set %s mtu %d",
                smaller[k], channel->peers[missed].host_name, mtu, own ? own->name : "",
                smaller[k]));
    }
    return TALLY_OK;
}

/* ---- the check: what the interfaces say ---- */

/* The largest MTU of the interfaces that can carry a tunnel; 0 if there is none. */
static int underlying_mtu(const doctor_interfaces *list)
{
    int mtu = 0;

    for (int k = 0; k < list->count; k++)
        if (!list->at[k].is_wireguard && !list->at[k].is_virtual &&
            list->at[k].mtu > mtu)
            mtu = list->at[k].mtu;
    return mtu;
}

static bool tell_fragmentation(doctor *d, const doctor_interfaces *list, int rank)
{
    const doctor_interface *i = doctor_min_mtu(list);
    int below = underlying_mtu(list);

    if (!i || !i->is_wireguard || !below || i->mtu + WIREGUARD_HEADERS <= below)
        return false;
    /* 20 bytes more suit IPv6 too. */
    const char *fix = cli_format(&d->texts, "sudo ip link set %s mtu %d", i->name,
                                 below - WIREGUARD_HEADERS - 20);
    doctor_say(
        d, DOCTOR_WARNING, fix,
        "%s%s has an MTU of %d on a network with %d, so the tunnel's packets are "
        "fragmented",
        i->name, doctor_where(d, rank), i->mtu, below);
    return true;
}

static void judge(doctor *d, const void *records)
{
    const doctor_interfaces *all = records;
    const doctor_interface *min = NULL, *max = NULL;
    int min_rank = 0, max_rank = 0;

    if (d->comm->nodes == 1 && !all->for_all_traffic) return;
    for (int r = 0; r < d->comm->size; r++) {
        const doctor_interface *i = doctor_min_mtu(&all[r]);

        if (tell_fragmentation(d, &all[r], r)) return;
        if (i && (!min || i->mtu < min->mtu)) min = i, min_rank = r;
        if (i && (!max || i->mtu > max->mtu)) max = i, max_rank = r;
    }
    if (!min || !max) return;
    if (min->mtu == max->mtu) {
        doctor_say(d, DOCTOR_OK, NULL, "%s has an MTU of %d%s", min->name, min->mtu,
                   d->probed_mtu ? ", and such packets pass between the hosts" : "");
        return;
    }
    const char *fix = cli_format(&d->texts, "on %s: sudo ip link set %s mtu %d",
                                 d->places[max_rank].host, max->name, min->mtu);
    doctor_say(d, DOCTOR_WARNING, fix, "the MTU is %d on %s, but %d on %s", max->mtu,
               d->places[max_rank].host, min->mtu, d->places[min_rank].host);
}

const doctor_check tally_check_mtu = {
    "mtu", "whether packets of the interfaces' MTU pass between hosts unfragmented",
    sizeof(doctor_interfaces), doctor_look_at_interfaces, judge};
