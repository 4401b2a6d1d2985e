/* partition.c — finds members that reach the supervisor, but not each other.
 *
 * The path to a peer is cut if its heartbeats have stopped.  One that has never carried any may only
 * be closed to UDP, and counts if the ranks do not connect either.  The host with the most cut
 * paths is excluded; in a tie a new one, or else the last. */

#include "cli/elastic/policy/partition.h"

#include "base/system/interface.h"
#include "base/system/running_clock.h"
#include "comm/monitor/reachability.h"

#include <stdlib.h>

/* The time to connect and the time to report, in host timeouts. */
static const double connect_time = 6, report_time = 0.5;

typedef struct partition_member {
    size_t host; /* its index in the table */
    size_t peers;
    size_t cuts, other; /* how many of them it does not hear, and the host of one */
} member;

void partition_close(partition_detector *d)
{
    free(d->members);
    json_decref(d->endpoints);
    *d = (partition_detector){0};
}

tally_status partition_open(partition_detector *d, host_table *t)
{
    const char *interface = t->job->plan->request->interface;
    char key[33];

    partition_close(d);
    *d = (partition_detector){.members = calloc(t->count, sizeof(member)),
                              .endpoints = json_array(),
                              .begun = tally_running_seconds(),
                              .is_connected = !t->job->trains};
    if (!d->members) return TALLY_FAIL(MEMORY, "no memory for %zu hosts", t->count);
    for (size_t i = 0; i < t->count; i++)
        if (t->at[i].processes) d->members[d->count++].host = i;
    random_name(key);
    random_name(key + 16);
    for (size_t i = 0; d->count > 1 && i < d->count; i++) {
        json_array_append_new(d->endpoints, json_null());
        channel_send(&t->at[d->members[i].host].agent,
                     "{s:s, s:I, s:I, s:I, s:s, s:s*}", "type", "listen", "launch",
                     (json_int_t)history_launch_id(t->history), "index", (json_int_t)i,
                     "count", (json_int_t)d->count, "key", key, "interface",
                     interface ? interface : getenv(TALLY_INTERFACE));
    }
    return TALLY_OK;
}

static void take_endpoint(partition_detector *d, host_table *t, size_t index,
                          json_t *message)
{
    json_object_set_new(message, "index", json_integer((json_int_t)index));
    json_array_set(d->endpoints, index, message);
    if (++d->answers < d->count) return;
    for (size_t i = 0; i < d->count; i++) {
        json_auto_t *own = json_array();

        /* Each begins after itself, so that not all send to the same member at once. */
        for (size_t k = i; k < i + d->count; k++)
            if (tally_hosts_are_peers(i, k % d->count, d->count))
                json_array_append(own, json_array_get(d->endpoints, k % d->count));
        d->members[i].peers = json_array_size(own) - 1;
        channel_send(&t->at[d->members[i].host].agent, "{s:s, s:O}", "type",
                     "endpoints", "endpoints", own);
    }
}

/* Unless `all`, only the peers count that have been excluded for a partition before. */
static void add_cuts(partition_detector *d, const host_table *t, member *m,
                     const json_t *peers, bool all)
{
    for (size_t i = 0; i < json_array_size(peers); i++) {
        const size_t peer = (size_t)json_integer_value(json_array_get(peers, i));

        if (peer >= d->count || !(all || t->at[d->members[peer].host].was_partitioned))
            continue;
        m->cuts++;
        m->other = d->members[peer].host;
        if (d->noticed <= 0) d->noticed = tally_running_seconds();
    }
}

static void take_silence(partition_detector *d, const host_table *t, member *m,
                         const json_t *message)
{
    const json_t *unheard = json_object_get(message, "unheard");
    const bool is_stuck = !d->is_connected && tally_running_seconds() - d->begun >
                                                  connect_time * t->job->timeout;
    const bool hears_some = json_array_size(unheard) < m->peers;

    m->cuts = 0;
    add_cuts(d, t, m, json_object_get(message, "lost"), true);
    if (!d->is_connected || !t->job->trains)
        add_cuts(d, t, m, unheard,
                 t->at[m->host].was_partitioned || (is_stuck && hears_some));
}

void partition_take(partition_detector *d, host_table *t, const host *h,
                    json_t *message)
{
    for (size_t i = 0; i < d->count; i++) {
        if (&t->at[d->members[i].host] != h) continue;
        if (message_is(message, "endpoint")) take_endpoint(d, t, i, message);
        if (message_is(message, "silence")) take_silence(d, t, &d->members[i], message);
    }
}

host *partition_find(const partition_detector *d, host_table *t, const host **other)
{
    host *chosen = NULL;
    size_t max_score = 0;

    if (tally_running_seconds() - d->noticed < report_time * t->job->timeout)
        return NULL;
    for (size_t i = 0; i < d->count; i++) {
        const member *m = &d->members[i];
        const size_t score = 2 * m->cuts + !t->at[m->host].proven;

        if (!m->cuts || score < max_score) continue;
        max_score = score;
        chosen = &t->at[m->host];
        *other = &t->at[m->other];
    }
    return chosen;
}
