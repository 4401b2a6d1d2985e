/* datagram.c — authenticated UDP datagrams between the processes of a job.
 *
 *     sender | receiver | counter | payload | MAC of all that precedes it
 *
 * The MAC is libsodium's crypto_auth (HMAC-SHA-512-256).  Rank 0 draws the key and
 * broadcasts it over the comm; no datagram contains it.  The receiver field stops a
 * datagram from being redirected, and the counter stops it from being replayed.  A
 * datagram that a later one overtook is dropped like a replay.  Nothing is encrypted. */

#include "comm/monitor/datagram.h"

#include "base/allocation.h"
#include "base/system/interface.h"
#include "comm/comm.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

typedef struct header {
    int32_t from, to;
    uint64_t counter;
} header;

enum {
    OVERHEAD = sizeof(header) + crypto_auth_BYTES,
    MAX_REJECTED = 256 /* per call: a flood must not keep the caller from its timers */
};

_Static_assert(TALLY_DATAGRAM_KEY == crypto_auth_KEYBYTES, "the key is crypto_auth's");

/* What the ranks exchange before they bind. */
typedef struct settings {
    tally_port_range range;
    uint32_t address_count, has_interface;
} settings;

/* ---- sending and receiving ---- */

static bool is_own_address(const tally_datagrams *d, const struct in6_addr *address)
{
    const struct in6_addr *own = d->addresses + (size_t)d->me * d->stride;

    for (size_t k = 0; k < d->stride; k++)
        if (IN6_ARE_ADDR_EQUAL(&own[k], address)) return true;
    return false;
}

/* An address that this host has too (docker0, virbr0) does not lead to the peer.  A peer
 * with no other address shares this host's network, as containers may. */
static void transmit(const tally_datagrams *d, const tally_udp *socket, int to,
                     const void *data, size_t bytes)
{
    bool remote = d->peers[to].host != d->peers[d->me].host, sent = false;
    uint16_t port = (uint16_t)d->peers[to].port;

    for (size_t k = 0; remote && k < d->stride; k++) {
        const struct in6_addr *address = &d->addresses[(size_t)to * d->stride + k];

        if (IN6_IS_ADDR_UNSPECIFIED(address) || is_own_address(d, address)) continue;
        tally_udp_send(socket, address, port, data, bytes);
        sent = true;
    }
    if (!sent) tally_udp_send(socket, NULL, port, data, bytes);
}

void tally_datagrams_send_from(tally_datagrams *d, const tally_udp *socket, int to,
                               const void *payload, size_t bytes)
{
    unsigned char data[OVERHEAD + TALLY_DATAGRAM_PAYLOAD];
    const header h = {d->me, to, ++d->sent};

    assert(bytes <= TALLY_DATAGRAM_PAYLOAD);
    memcpy(data, &h, sizeof h);
    memcpy(data + sizeof h, payload, bytes);
    crypto_auth(data + sizeof h + bytes, data, sizeof h + bytes, d->key);
    transmit(d, socket, to, data, OVERHEAD + bytes);
}

void tally_datagrams_send(tally_datagrams *d, int to, const void *payload, size_t bytes)
{
    tally_datagrams_send_from(d, &d->socket, to, payload, bytes);
}

static bool verify(tally_datagrams *d, const unsigned char *data, size_t bytes,
                   tally_datagram *datagram)
{
    header h;

    if (bytes < OVERHEAD) return false;
    size_t covered = bytes - crypto_auth_BYTES;
    if (crypto_auth_verify(data + covered, data, covered, d->key) != 0) return false;
    memcpy(&h, data, sizeof h);
    if (h.to != d->me || h.from < 0 || h.from >= d->size ||
        h.counter <= d->newest[h.from])
        return false;
    d->newest[h.from] = h.counter;
    datagram->from = h.from;
    datagram->bytes = bytes - OVERHEAD;
    memcpy(datagram->payload, data + sizeof h, datagram->bytes);
    return true;
}

bool tally_datagrams_receive(tally_datagrams *d, tally_datagram *datagram)
{
    unsigned char data[OVERHEAD + TALLY_DATAGRAM_PAYLOAD];

    for (int k = 0; k < MAX_REJECTED; k++) {
        ssize_t bytes = recv(d->socket.fd, data, sizeof data, 0);

        if (bytes < 0) return false;
        if (verify(d, data, (size_t)bytes, datagram)) return true;
    }
    return false;
}

/* ---- opening and closing ---- */

tally_status tally_datagrams_create(tally_datagrams **made, int me, int size)
{
    tally_datagrams *d = *made = calloc(1, sizeof *d);

    if (!d) return TALLY_FAIL(MEMORY, "no memory for a datagram channel");
    *d = (tally_datagrams){.me = me,
                           .size = size,
                           .socket = {.fd = -1},
                           .peers = calloc((size_t)size, sizeof *d->peers),
                           .newest = calloc((size_t)size, sizeof *d->newest)};
    if (!d->peers || !d->newest)
        return TALLY_FAIL(MEMORY, "no memory for the ports of %d processes", size);
    if (sodium_init() < 0)
        return TALLY_FAIL(UNSUPPORTED, "cannot initialize libsodium");
    crypto_auth_keygen(d->key);
    return TALLY_OK;
}

/* A rank without the variable has already let MPI use every interface. */
static tally_status check_interfaces(tally_comm *c, const settings *all)
{
    for (int r = 1; r < c->size; r++)
        if (all[r].has_interface != all[0].has_interface)
            return tally_agree(
                c,
                TALLY_FAIL(OPTION,
                           TALLY_INTERFACE " is set for rank %d, but not for rank %d: "
                                           "use tally launch --interface, or mpirun "
                                           "-x " TALLY_INTERFACE,
                           all[r].has_interface ? r : 0, all[r].has_interface ? 0 : r));
    return TALLY_OK;
}

/* Launchers do not pass the environment to other hosts unless they are asked to. */
static tally_status share_settings(tally_datagrams *d, tally_comm *c)
{
    const char *interface = getenv(TALLY_INTERFACE);
    settings mine = {.address_count = (uint32_t)tally_udp_addresses(NULL, 0),
                     .has_interface = interface && interface[0]};
    TALLY_SCOPED settings *all = calloc((size_t)c->size, sizeof *all);
    tally_status status = tally_agree(
        c, all ? tally_port_range_parse(getenv(TALLY_UDP_PORTS), &mine.range)
               : TALLY_FAIL(MEMORY, "no memory for %d port ranges", c->size));

    if (!status) status = comm_gather_all(c, &mine, sizeof mine, all);
    if (all && !status) status = check_interfaces(c, all);
    d->range = mine.range;
    for (int r = 0; all && !status && r < c->size; r++) {
        if (d->range.first == 0) d->range = all[r].range;
        if (c->nodes > 1 && all[r].address_count > d->stride)
            d->stride = all[r].address_count;
    }
    return status;
}

static tally_status share_addresses(tally_datagrams *d, tally_comm *c)
{
    if (d->stride == 0) return TALLY_OK;
    TALLY_SCOPED struct in6_addr *mine = calloc(d->stride, sizeof *mine);

    d->addresses = calloc((size_t)c->size * d->stride, sizeof *d->addresses);
    if (mine) tally_udp_addresses(mine, d->stride);
    TALLY_TRY(tally_agree(
        c, mine && d->addresses
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for %d hosts' addresses", c->nodes)));
    return comm_gather_all(c, mine, d->stride * sizeof *mine, d->addresses);
}

tally_status tally_datagrams_open(tally_datagrams **made, tally_comm *c)
{
    tally_endpoint mine = {.host = c->host};

    TALLY_TRY(tally_agree(c, tally_datagrams_create(made, c->rank, c->size)));
    tally_datagrams *d = *made;
    TALLY_TRY(share_settings(d, c));
    TALLY_TRY(share_addresses(d, c));
    TALLY_TRY(tally_agree(c, tally_udp_open(&d->socket, d->range, c->nodes == 1)));
    gethostname(mine.host_name, sizeof mine.host_name - 1);
    mine.port = d->socket.port;
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, d->peers));
    return comm_broadcast(c, 0, d->key, sizeof d->key);
}

void tally_datagrams_close(tally_datagrams *d)
{
    if (!d) return;
    tally_udp_close(&d->socket);
    sodium_memzero(d->key, sizeof d->key);
    free(d->peers);
    free(d->addresses);
    free(d->newest);
    free(d);
}
