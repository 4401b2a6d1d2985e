/* survey.c — chooses the pairs of hosts to measure, and schedules them in rounds.
 *
 * The first rank of a host measures for it.  In a round, a host is in at most one pair, and at most
 * one pair uses the link that a site's hosts share.  Neighbors take two rounds, which is all that a
 * healthy network needs.  Otherwise two passes of a few rounds follow, whatever the number of hosts.
 * Each pairs a suspect with a cleared host, first before it and then after it, and the cleared hosts
 * on both sides of it with each other.  A slow pair of cleared hosts is measured again. */

#include "comm/links/survey.h"

#include "comm/comm.h"
#include "comm/nodes.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_ESTIMATES = 4, BURST_BYTES = 8 << 20, SIMULATED_BURST_BYTES = 512 << 10 };

/* ---- rounds ---- */

static tally_status estimate(link_survey *s, tally_link_cost *link)
{
    tally_comm *c = s->probe.comm;
    const double deadline = tally_now(c) + (s->is_thorough && !c->ops->spend ? 0.2 : 0);

    TALLY_TRY(link_probe_estimate(&s->probe, s->expected, link));
    for (int i = 1; i < MAX_ESTIMATES && tally_now(c) < deadline; i++) {
        tally_link_cost again;

        TALLY_TRY(link_probe_estimate(&s->probe, NULL, &again));
        *link = link_min(*link, again);
    }
    return TALLY_OK;
}

/* Sets *f on the first rank of x->from. */
static tally_status measure_pair(link_survey *s, const link_pair *x, link_figures *f)
{
    link_probe *p = &s->probe;
    const tally_comm *c = p->comm;
    const int first = tally_nodes_rank(c->topology, x->from, 0),
              second = tally_nodes_rank(c->topology, x->to, x->from == x->to);

    if (c->rank != first && c->rank != second) return TALLY_OK;
    p->peer = first + second - c->rank;
    if (c->rank == second) return link_probe_respond(p);
    TALLY_TRY(s->repeats ? link_probe_benchmark(p, s->repeats, f)
                         : estimate(s, &f->cost));
    return link_probe_finish(p);
}

/* round <- the indices of a greedy matching of the pending pairs.  Returns their number.
 * busy: workspace of two per node. */
static size_t match_pairs(const link_table *t, bool *busy, size_t *round)
{
    bool *site_busy = busy + t->nodes;
    size_t count = 0;

    memset(busy, 0, 2 * (size_t)t->nodes * sizeof *busy);
    for (size_t i = 0; i < t->count; i++) {
        const link_pair *x = &t->pairs[i];
        const int a = t->site[x->from], b = t->site[x->to];

        if (!x->is_pending || busy[x->from] || busy[x->to]) continue;
        if (a != b && (site_busy[a] || site_busy[b])) continue;
        if (a != b) site_busy[a] = site_busy[b] = true;
        busy[x->from] = busy[x->to] = true;
        round[count++] = i;
    }
    return count;
}

/* Gathering the results also keeps a round from disturbing the one before it. */
static tally_status measure_pending(link_survey *s)
{
    tally_comm *c = s->probe.comm;
    link_table *t = &s->table;
    const size_t record = s->repeats ? sizeof(link_figures) : sizeof(tally_link_cost);
    TALLY_SCOPED_ARENA arena = {0};
    char *all = tally_arena_allocate(&arena, (size_t)c->size, record);
    bool *busy = tally_arena_allocate(&arena, 2 * (size_t)t->nodes, sizeof *busy);
    size_t *round = tally_arena_allocate(&arena, (size_t)t->nodes, sizeof *round);

    TALLY_TRY(tally_arena_check(&arena, "the links of %d hosts", t->nodes));
    for (size_t count; (count = match_pairs(t, busy, round)) > 0; s->rounds++) {
        link_figures f = {0};

        for (size_t i = 0; i < count; i++)
            TALLY_TRY(measure_pair(s, &t->pairs[round[i]], &f));
        TALLY_TRY(comm_gather_all(c, &f, record, all));
        for (size_t i = 0; i < count; i++) {
            link_pair *x = &t->pairs[round[i]];

            memcpy(&f, all + (size_t)tally_nodes_rank(c->topology, x->from, 0) * record,
                   record);
            if (x->measurements++) f.cost = link_min(f.cost, x->figures.cost);
            x->figures = f;
            x->is_pending = false;
        }
    }
    return link_table_classify(t);
}

/* ---- the choice of pairs ---- */

static tally_status add_pair(link_survey *s, int from, int to)
{
    link_table *t = &s->table;

    TALLY_TRY(
        tally_array_reserve(&t->pairs, &s->capacity, t->count + 1, sizeof *t->pairs));
    t->pairs[t->count++] = (link_pair){from, to, .is_pending = true};
    return TALLY_OK;
}

/* Adds a pair, or asks for its second measurement. */
static tally_status request_pair(link_survey *s, int a, int b)
{
    const link_table *t = &s->table;
    const int from = a < b ? a : b, to = a + b - from;

    for (link_pair *x = t->pairs; x < t->pairs + t->count; x++)
        if (x->from == from && x->to == to) {
            x->is_pending =
                x->measurements < 2 && x->figures.cost.alpha < LINK_LONG_LATENCY;
            return TALLY_OK;
        }
    return add_pair(s, from, to);
}

/* The nearest cleared host of the region, in the direction -1 or 1, that has not served as a
 * partner; or -1. */
static int find_partner(const link_table *t, int suspect, int direction,
                        const int *region, const bool *used)
{
    for (int k = suspect; k >= 0 && k < t->nodes && region[k] == region[suspect];
         k += direction)
        if (!used[k] && !t->hosts[k].is_suspect) return k;
    return -1;
}

/* A region is a run of hosts without a long link between neighbors. */
static void find_regions(const link_table *t, int *region)
{
    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++)
        if (x->to == x->from + 1)
            region[x->to] =
                region[x->from] + (x->figures.cost.alpha >= LINK_LONG_LATENCY &&
                                   link_is_distant(x->figures.cost, t->within));
}

static tally_status request_checks(link_survey *s, int direction, const int *region,
                                   bool *used)
{
    const link_table *t = &s->table;

    for (link_pair *x = t->pairs; x < t->pairs + t->count; x++)
        if (link_pair_is_slow(t, x)) x->is_pending = true;
    for (int k = 0, cleared = -1; k < t->nodes; k++) {
        if (!t->hosts[k].is_suspect) {
            if (cleared >= 0 && t->site[cleared] != t->site[k])
                TALLY_TRY(request_pair(s, cleared, k));
            cleared = k;
            continue;
        }
        /* Both may be healthy, with a slow host between them. */
        if (k + 2 < t->nodes && region[k + 2] == region[k] &&
            t->hosts[k + 2].is_suspect)
            TALLY_TRY(request_pair(s, k, k + 2));
        int partner = find_partner(t, k, direction, region, used);

        if (partner < 0) partner = find_partner(t, k, -direction, region, used);
        if (partner < 0) continue;
        used[partner] = true;
        TALLY_TRY(request_pair(s, k, partner));
    }
    return TALLY_OK;
}

static tally_status measure_and_check(link_survey *s)
{
    link_table *t = &s->table;
    int *region = tally_arena_allocate(&s->memory, (size_t)t->nodes, sizeof *region);
    bool *used = tally_arena_allocate(&s->memory, (size_t)t->nodes, sizeof *used);

    TALLY_TRY(tally_arena_check(&s->memory, "the links of %d hosts", t->nodes));
    if (t->nodes == 1) TALLY_TRY(add_pair(s, 0, 0));
    TALLY_TRY(measure_pending(s));
    /* Among three or four hosts, a slow one leaves at most one healthy pair of neighbors, which noise
     * may hide.  Over long links a third round costs too much. */
    if ((t->nodes == 3 || t->nodes == 4) && t->count < (size_t)t->nodes &&
        t->between.alpha < LINK_LONG_LATENCY) {
        TALLY_TRY(add_pair(s, 0, t->nodes - 1));
        TALLY_TRY(measure_pending(s));
    }
    find_regions(t, region);
    s->expected = NULL;
    s->is_thorough = true;
    for (int direction = -1; direction <= 1; direction += 2) {
        TALLY_TRY(request_checks(s, direction, region, used));
        /* These sites are not confirmed, and would serialize the pairs of a slow rack. */
        memcpy(t->site, region, (size_t)t->nodes * sizeof *region);
        TALLY_TRY(measure_pending(s));
    }
    return TALLY_OK;
}

tally_status link_survey_open(link_survey *s, tally_comm *c)
{
    link_table *t = &s->table;

    TALLY_TRY(tally_comm_explore(c));
    t->nodes = c->topology->count;
    t->hosts = tally_arena_allocate(&s->memory, (size_t)t->nodes, sizeof *t->hosts);
    t->site = tally_arena_allocate(&s->memory, (size_t)t->nodes, sizeof *t->site);
    s->probe = link_probe_open(c, 0, &s->memory);
    for (int k = 1; k < t->nodes; k++)
        TALLY_TRY(add_pair(s, k - 1, k));
    return measure_and_check(s);
}

tally_status link_survey_extend(link_survey *s, bool all_pairs, size_t repeats)
{
    tally_comm *c = s->probe.comm;
    link_table *t = &s->table;

    s->repeats = repeats;
    if (repeats)
        s->probe = link_probe_open(
            c, c->ops->spend ? SIMULATED_BURST_BYTES : BURST_BYTES, &s->memory);
    t->count = 0;
    for (int a = 0; a < t->nodes; a++)
        for (int b = a + 1; b < t->nodes && (all_pairs || a == 0 || b == a + 1); b++)
            TALLY_TRY(add_pair(s, a, b));
    return measure_and_check(s);
}

void link_survey_close(link_survey *s)
{
    free(s->table.pairs);
    tally_arena_free(&s->memory);
    *s = (link_survey){0};
}

tally_status link_survey_within_node(tally_comm *c, int node, tally_link_cost *link)
{
    TALLY_SCOPED_ARENA arena = {0};
    link_survey s = {.is_thorough = true,
                     .probe = link_probe_open(c, 256 << 10, &arena)};
    link_figures f = {0};

    TALLY_TRY(tally_arena_check(&arena, "the messages that measure a link"));
    TALLY_TRY(measure_pair(&s, &(link_pair){node, node}, &f));
    *link = f.cost;
    return comm_broadcast(c, tally_nodes_rank(c->topology, node, 0), link,
                          sizeof *link);
}
