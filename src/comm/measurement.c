/* measurement.c — makes the network of a communicator known, and describes its links.
 *
 * The links come from TALLY_LINK or from a survey (links/survey.h).  They select algorithms, and
 * never the order of a sum. */

#include "comm/measurement.h"

#include "base/digits.h"
#include "base/scalar.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/links/uplink.h"
#include "comm/nodes.h"
#include "comm/transport/mpi/rdma_use.h"
#include "comm/transport/mpi/settings.h"
#include "comm/transport/mpi/transport.h"
#include "comm/transport/sim/links.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- names and messages ---- */

tally_status tally_gather_host_names(tally_comm *c, tally_host_name **names)
{
    const tally_nodes *t = c->topology;
    tally_host_name mine = {0};

    if (c->ops->spend)
        snprintf(mine.text, sizeof mine.text, SIM_HOST_NAME, t->node[c->rank]);
    else
        gethostname(mine.text, sizeof mine.text - 1);
    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, names));
    for (int k = 0; k < t->count; k++)
        (*names)[k] = (*names)[tally_nodes_rank(t, k, 0)];
    return TALLY_OK;
}

const char *tally_link_text(tally_link_cost link, char text[TALLY_LINK_TEXT_MAX])
{
    const bool in_ms = link.alpha >= 1e-3;

    snprintf(text, TALLY_LINK_TEXT_MAX, "%s Mbit/s and %s %s",
             TALLY_DIGITS(8e-6 / link.beta, 3),
             TALLY_DIGITS(link.alpha * (in_ms ? 1e3 : 1e6), 2), in_ms ? "ms" : "us");
    return text;
}

const char *tally_describe_slow_host(const char *name, tally_link_cost link,
                                     tally_link_cost healthy,
                                     char text[TALLY_SLOW_TEXT_MAX])
{
    snprintf(text, TALLY_SLOW_TEXT_MAX,
             "host %s has a slow link: %s, where the others have %s", name,
             TALLY_LINK_TEXT(link), TALLY_LINK_TEXT(healthy));
    return text;
}

const char *tally_network_describe_slow(const tally_network *net,
                                        char text[TALLY_SLOW_TEXT_MAX])
{
    const tally_slow_hosts *slow = &net->slow;

    if (slow->count == 0) return NULL;
    size_t used = strlen(tally_describe_slow_host(
        slow->name, net->link[TALLY_BETWEEN_NODES], slow->healthy, text));

    if (slow->count > 1)
        tally_text_append(text, TALLY_SLOW_TEXT_MAX, &used,
                          "; tally doctor lists all %d slow hosts", slow->count);
    return text;
}

const char *tally_describe_racks(tally_racks racks, tally_link_cost link,
                                 char text[TALLY_SLOW_TEXT_MAX])
{
    snprintf(text, TALLY_SLOW_TEXT_MAX,
             "an uplink is oversubscribed %.1f:1, with %s Mbit/s for about %d hosts",
             racks.nodes * racks.beta / link.beta, TALLY_DIGITS(8e-6 / racks.beta, 3),
             racks.nodes);
    return text;
}

/* ---- the network ---- */

static tally_status set_links(tally_comm *c, const link_table *t, tally_network net)
{
    TALLY_SCOPED int *site = tally_allocate((size_t)c->size, sizeof *site);
    TALLY_SCOPED tally_host_name *names = NULL;

    if (!site)
        return TALLY_FAIL(MEMORY, "no memory for the sites of %d ranks", c->size);
    net.link[TALLY_BETWEEN_NODES] = t->within;
    net.link[TALLY_BETWEEN_SITES] = t->between;
    for (int k = 0; k < t->nodes; k++) {
        if (!t->hosts[k].is_slow) continue;
        if (!names) TALLY_TRY(tally_gather_host_names(c, &names));
        tally_network_add_slow_host(&net, k, names[k].text, t->hosts[k].link);
    }
    for (int r = 0; r < c->size; r++)
        site[r] = t->site[c->topology->node[r]];
    return tally_network_set(c, &net, site);
}

/* Open MPI's limit over TCP, less its header.  If the program has initialized MPI, Tally
 * could not raise it. */
static size_t find_eager_bytes(void)
{
    char text[32];
    const size_t limit = tally_setting_read("btl_tcp_eager_limit", text, sizeof text)
                             ? (size_t)strtoull(text, NULL, 0)
                             : 0;

    return tally_max(limit, 64 << 10) - 256;
}

static bool needs_links(const tally_comm *c)
{
    return c->nodes > 1 && !tally_network_of(c).known;
}

static tally_status find_links(tally_comm *c, link_survey *s)
{
    struct {
        tally_network net;
        bool given, checks_rdma;
    } first = {.net = tally_network_of(c)};

    tally_status status = tally_comm_explore(c);

    first.net.known = true;
    first.net.eager_bytes = find_eager_bytes();
    if (tally_transport_of(c).is_tcp) first.net.protocol = TALLY_PROTOCOL_TCP;
    first.checks_rdma = c->rank == 0 && tally_rdma_wants_check(c);
    if (!status && c->rank == 0)
        status = tally_network_override(&first.net, &first.given);
    TALLY_TRY(tally_agree(c, status));
    TALLY_TRY(comm_broadcast(c, 0, &first, sizeof first));
    if (first.checks_rdma) TALLY_TRY(tally_rdma_check(c));
    if (first.given) return tally_network_set(c, &first.net, NULL);
    TALLY_TRY(link_survey_open(s, c));
    return set_links(c, &s->table, first.net);
}

tally_status tally_network_confirm(tally_comm *c, const tally_link_cost *expected)
{
    if (!needs_links(c)) return TALLY_OK;
    const tally_traffic before = c->traffic[TALLY_CONTROL];
    link_survey s = {.expected = expected};
    const tally_status status = find_links(c, &s);

    link_survey_close(&s);
    c->traffic[TALLY_CONTROL] = before;
    return status;
}

tally_status tally_network_measure(tally_comm *c)
{
    return tally_network_confirm(c, NULL);
}

tally_status tally_network_survey(tally_comm *c, link_survey *s)
{
    if (needs_links(c)) TALLY_TRY(find_links(c, s));
    return s->table.count ? TALLY_OK : link_survey_open(s, c);
}

static tally_status find_racks(tally_comm *c, tally_network *net)
{
    const char *link = getenv("TALLY_LINK");
    bool is_given = link && *link;

    if (net->sites > 1 || net->slow.count || c->ops == &tally_comm_sim) return TALLY_OK;
    TALLY_TRY(comm_broadcast(c, 0, &is_given, sizeof is_given));
    return is_given ? TALLY_OK
                    : link_find_racks(c, net->link[TALLY_BETWEEN_NODES], &net->racks);
}

tally_status tally_network_measure_tcp(tally_comm *c, tally_tcp_cost *cost)
{
    if (c->nodes < 2 || c->ops->spend ||
        tally_network_of(c).protocol != TALLY_PROTOCOL_TCP)
        return TALLY_OK;
    TALLY_SCOPED_ARENA arena = {0};
    link_probe p = link_probe_open(c, 0, &arena);
    const int first = tally_nodes_rank(c->topology, 0, 0),
              second = tally_nodes_rank(c->topology, 1, 0);

    TALLY_TRY(
        tally_agree(c, tally_arena_check(&arena, "the messages that measure TCP")));
    p.peer = first + second - c->rank;
    if (c->rank == second) TALLY_TRY(link_probe_respond(&p));
    if (c->rank == first) {
        TALLY_TRY(link_probe_tcp_cost(&p, cost));
        TALLY_TRY(link_probe_finish(&p));
    }
    return comm_broadcast(c, first, cost, sizeof *cost);
}

tally_status tally_network_measure_all(tally_comm *c, tally_network *net)
{
    TALLY_TRY(tally_comm_explore(c));
    TALLY_TRY(tally_network_measure(c));
    *net = tally_network_of(c);
    TALLY_TRY(find_racks(c, net));
    TALLY_TRY(tally_network_measure_tcp(c, &net->tcp));
    for (int k = 0; k < c->topology->count && !c->ops->spend; k++)
        if (tally_nodes_width(c->topology, k) > 1)
            return link_survey_within_node(c, k, &net->link[TALLY_WITHIN_NODE]);
    return TALLY_OK;
}
