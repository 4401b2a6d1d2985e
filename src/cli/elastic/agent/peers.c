/* peers.c — UDP heartbeats between the agents of a launch.
 *
 *     listen       open a port, and answer with its endpoint
 *     endpoints    those of this member and its peers: begin to send
 *
 * They are spread over their period.  policy/partition.c chooses the peers, and judges a silence. */

#include "cli/elastic/agent/peers.h"

#include "base/system/interface.h"
#include "base/system/running_clock.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_ADDRESSES = 8 };

/* How long a peer may be silent, in host timeouts.  The supervisor notices the loss of a host
 * earlier. */
static const double max_silence = 2;

typedef struct watched_peer {
    int index;    /* among the members */
    double heard; /* the time of its last heartbeat */
} watched_peer;

void peers_close(agent_peers *p)
{
    tally_datagrams_close(p->datagrams);
    free(p->watched);
    *p = (agent_peers){0};
}

static bool open_socket(agent_peers *p, const json_t *message)
{
    const size_t count = (size_t)message_number(message, "count");
    const char *key = tally_json_text_at(message, "key"),
               *interface = tally_json_text_at(message, "interface");

    if (*interface) setenv(TALLY_INTERFACE, interface, 1);
    if (tally_datagrams_create(&p->datagrams, (int)message_number(message, "index"),
                               (int)count))
        return false;
    tally_datagrams *d = p->datagrams;

    memcpy(d->key, key, strnlen(key, sizeof d->key));
    d->stride = MAX_ADDRESSES;
    d->addresses = calloc(count * d->stride, sizeof *d->addresses);
    p->watched = calloc(count, sizeof *p->watched);
    return d->addresses && p->watched &&
           tally_udp_open(&d->socket, d->range, false) == TALLY_OK;
}

/* Without a socket there is no answer, and the launch has no heartbeats between hosts. */
static void take_listen(agent_peers *p, const json_t *message, channel *supervisor)
{
    struct in6_addr own[MAX_ADDRESSES];
    char text[INET6_ADDRSTRLEN];

    peers_close(p);
    if (!open_socket(p, message)) return;
    const size_t count = tally_udp_addresses(own, MAX_ADDRESSES);
    json_t *addresses = json_array();

    for (size_t k = 0; k < count && k < MAX_ADDRESSES; k++)
        json_array_append_new(
            addresses, json_string(inet_ntop(AF_INET6, &own[k], text, sizeof text)));
    p->launch = message_number(message, "launch");
    channel_send(supervisor, "{s:s, s:I, s:i, s:o}", "type", "endpoint", "launch",
                 (json_int_t)p->launch, "port", (int)p->datagrams->socket.port,
                 "addresses", addresses);
}

static void take_endpoints(agent_peers *p, const json_t *endpoints)
{
    tally_datagrams *d = p->datagrams;

    p->period_start = tally_running_seconds();
    for (size_t n = 0; n < json_array_size(endpoints); n++) {
        const json_t *endpoint = json_array_get(endpoints, n),
                     *addresses = json_object_get(endpoint, "addresses");
        const size_t i = (size_t)message_number(endpoint, "index");

        if ((int)i != d->me)
            p->watched[p->count++] = (watched_peer){(int)i, p->period_start};
        d->peers[i] = (tally_endpoint){
            .host = (int32_t)i, .port = (uint32_t)message_number(endpoint, "port")};
        for (size_t k = 0; k < d->stride; k++) {
            const char *text = json_string_value(json_array_get(addresses, k));

            if (text) inet_pton(AF_INET6, text, &d->addresses[i * d->stride + k]);
        }
    }
}

bool peers_take(agent_peers *p, const json_t *message, channel *supervisor)
{
    if (message_is(message, "listen"))
        take_listen(p, message, supervisor);
    else if (message_is(message, "endpoints") && p->launch)
        take_endpoints(p, json_object_get(message, "endpoints"));
    else
        return false;
    return true;
}

static void report_silence(const agent_peers *p, double since, channel *supervisor)
{
    const tally_datagrams *d = p->datagrams;
    json_auto_t *lost = json_array();
    json_auto_t *unheard = json_array();

    for (const watched_peer *w = p->watched; w < p->watched + p->count; w++)
        if (w->heard < since)
            json_array_append_new(d->newest[w->index] ? lost : unheard,
                                  json_integer(w->index));
    if (json_array_size(lost) || json_array_size(unheard))
        channel_send(supervisor, "{s:s, s:I, s:O, s:O}", "type", "silence", "launch",
                     (json_int_t)p->launch, "lost", lost, "unheard", unheard);
}

void peers_advance(agent_peers *p, double timeout, channel *supervisor)
{
    const double now = tally_running_seconds(),
                 elapsed = (now - p->period_start) / (timeout / HEARTBEATS_PER_TIMEOUT);
    tally_datagram datagram;

    if (p->period_start <= 0) return;
    while (tally_datagrams_receive(p->datagrams, &datagram))
        for (size_t i = 0; i < p->count; i++)
            if (p->watched[i].index == datagram.from) p->watched[i].heard = now;
    while (p->next < p->count && (double)p->next <= elapsed * (double)p->count)
        tally_datagrams_send(p->datagrams, p->watched[p->next++].index, "", 0);
    if (elapsed < 1) return;
    p->period_start = now;
    p->next = 0;
    report_silence(p, now - max_silence * timeout, supervisor);
}
