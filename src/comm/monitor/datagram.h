/* datagram.h — authenticated UDP datagrams between the processes of a job.
 *
 * They serve the threads that must not depend on MPI: the heartbeats and the stall
 * diagnosis.  Datagrams may be lost.  One thread at a time uses a channel. */

#ifndef TALLY_COMM_DATAGRAM_H
#define TALLY_COMM_DATAGRAM_H

#include "tally/comm.h"

#include "comm/monitor/udp.h"

enum {
    TALLY_DATAGRAM_PAYLOAD = 1184, /* bytes at most: fits the smallest MTU of IPv6 */
    TALLY_DATAGRAM_KEY = 32
};

typedef struct tally_endpoint {
    char host_name[64];
    int32_t host; /* as in tally_comm */
    uint32_t port;
} tally_endpoint;

typedef struct tally_datagrams {
    int me, size;
    tally_udp socket;
    tally_port_range range;
    tally_endpoint *peers;      /* owned: one per process */
    struct in6_addr *addresses; /* owned: `stride` per process; unused ones are zero */
    size_t stride;
    unsigned char key[TALLY_DATAGRAM_KEY];
    uint64_t sent;    /* the counter of the last datagram that this process sent */
    uint64_t *newest; /* owned: the highest counter accepted from each process */
} tally_datagrams;

/* Opens a channel between the ranks of c, with a new key.  Each rank binds one port of
 * the range in TALLY_UDP_PORTS; a rank without the variable takes the range of the lowest
 * rank that has it.  Returns TALLY_OPTION for a bad or exhausted range and TALLY_NETWORK
 * if there is no socket.  Close it after a failure too.  Collective. */
tally_status tally_datagrams_open(tally_datagrams **d, tally_comm *c);

/* The local part of open: a new key, no socket, and zeroed peers without addresses. */
tally_status tally_datagrams_create(tally_datagrams **d, int me, int size);
void tally_datagrams_close(tally_datagrams *d); /* NULL is fine */

void tally_datagrams_send(tally_datagrams *d, int to, const void *payload,
                          size_t bytes);

/* The same from another socket than the channel's. */
void tally_datagrams_send_from(tally_datagrams *d, const tally_udp *socket, int to,
                               const void *payload, size_t bytes);

typedef struct tally_datagram {
    int from;
    size_t bytes;
    unsigned char payload[TALLY_DATAGRAM_PAYLOAD];
} tally_datagram;

/* Takes the next datagram that is authentic, addressed to this process and newer than
 * all earlier ones from its sender.  Does not block; false if there is none yet. */
bool tally_datagrams_receive(tally_datagrams *d, tally_datagram *datagram);

#endif
