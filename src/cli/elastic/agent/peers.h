/* peers.h — UDP heartbeats between the agents of a launch. */

#ifndef TALLY_CLI_ELASTIC_AGENT_PEERS_H
#define TALLY_CLI_ELASTIC_AGENT_PEERS_H

#include "cli/elastic/channel.h"
#include "comm/monitor/datagram.h"

/* Starts as {0}. */
typedef struct agent_peers {
    tally_datagrams *datagrams; /* NULL: there are no peers */
    struct watched_peer *watched;
    size_t count, next;  /* next: the first without a heartbeat in this period */
    double period_start; /* 0: their addresses are not known yet */
    int64_t launch;
} agent_peers;

/* Handles a message of the supervisor; false if it is about something else. */
bool peers_take(agent_peers *p, const json_t *message, channel *supervisor);

/* Sends and receives heartbeats, and reports silent peers. */
void peers_advance(agent_peers *p, double timeout, channel *supervisor);

void peers_close(agent_peers *p);

#endif
