/* table.c — finds the sites and the slow hosts in a table of measured pairs.
 *
 * A pair is as slow as its slower end, so one fast link clears a host.  A host is slow if it has
 * none, even to a cleared host nearby.  It belongs to the site of that host.  The other hosts are
 * at one site if a path joins them on which no link is much slower than the best one.  So a single
 * host is a site only by its latency, and a group of hosts also by its bandwidth.
 *
 * The constant terms of the thresholds keep noise on a fast network from making either. */

#include "comm/links/table.h"

#include "base/scalar.h"

#include <math.h>
#include <stdlib.h>

enum { SITE_FACTOR = 4 };

static const tally_link_cost unmeasured = {(double)INFINITY, (double)INFINITY,
                                           (double)INFINITY};

bool link_is_slow(tally_link_cost link, tally_link_cost usual)
{
    return link.beta > fmin(3 * usual.beta, 1.5 * usual.beta + 2e-9) ||
           link.alpha > 10 * usual.alpha + 200e-6;
}

bool link_is_distant(tally_link_cost link, tally_link_cost best)
{
    return link.alpha > SITE_FACTOR * best.alpha + 1e-3;
}

tally_link_cost link_min(tally_link_cost a, tally_link_cost b)
{
    return (tally_link_cost){fmin(a.alpha, b.alpha), fmin(a.beta, b.beta),
                             fmin(a.gap, b.gap)};
}

static tally_link_cost link_max(tally_link_cost a, tally_link_cost b)
{
    return (tally_link_cost){fmax(a.alpha, b.alpha), fmax(a.beta, b.beta),
                             fmax(a.gap, b.gap)};
}

/* ---- medians ---- */

typedef struct sample {
    double *alpha, *beta, *gap;
    size_t count;
} sample;

static void add_link(sample *s, tally_link_cost link)
{
    s->alpha[s->count] = link.alpha;
    s->beta[s->count] = link.beta;
    s->gap[s->count++] = link.gap;
}

static double median(double *values, size_t count)
{
    qsort(values, count, sizeof *values, tally_compare_doubles);
    return values[(count - 1) / 2];
}

static tally_link_cost median_link(sample s)
{
    return tally_link_cost_of(median(s.alpha, s.count), median(s.beta, s.count),
                              median(s.gap, s.count));
}

/* ---- slow hosts ---- */

static void find_suspects(link_table *t, sample s)
{
    link_host *h = t->hosts;

    for (int k = 0; k < t->nodes; k++)
        h[k] = (link_host){.link = unmeasured};
    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++) {
        h[x->from].link = link_min(h[x->from].link, x->figures.cost);
        h[x->to].link = link_min(h[x->to].link, x->figures.cost);
    }
    for (int k = 0; k < t->nodes; k++)
        add_link(&s, h[k].link);
    const tally_link_cost usual = median_link(s);

    for (int k = 0; k < t->nodes; k++)
        h[k].is_suspect = link_is_slow(h[k].link, usual);
}

static void find_slow_hosts(link_table *t, tally_link_cost best)
{
    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++) {
        const tally_link_cost link = x->figures.cost;
        const int peer = t->hosts[x->from].is_suspect ? x->to : x->from;
        link_host *h = &t->hosts[x->from + x->to - peer];

        if (!h->is_suspect || t->hosts[peer].is_suspect || link_is_distant(link, best))
            continue;
        if (!h->is_slow || link.beta < h->link.beta)
            *h = (link_host){true, true, peer, link};
    }
}

static bool has_slow_end(const link_table *t, const link_pair *x)
{
    return t->hosts[x->from].is_slow || t->hosts[x->to].is_slow;
}

/* ---- sites: a union-find forest in which a parent is the lower node ---- */

static int find_root(int *parent, int k)
{
    while (parent[k] != k) {
        parent[k] = parent[parent[k]];
        k = parent[k];
    }
    return k;
}

static bool joins_site(const link_table *t, const link_pair *x, tally_link_cost best)
{
    const link_host *a = &t->hosts[x->from], *b = &t->hosts[x->to];

    if (link_is_distant(x->figures.cost, best)) return false;
    if (a->is_suspect && b->is_suspect) return !a->is_slow || !b->is_slow;
    if (a->is_slow) return a->peer == x->to;
    if (b->is_slow) return b->peer == x->from;
    return x->figures.cost.beta <= SITE_FACTOR * best.beta + 4e-9;
}

static void find_sites(link_table *t, tally_link_cost best)
{
    int *parent = t->site;

    for (int k = 0; k < t->nodes; k++)
        parent[k] = k;
    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++) {
        const int a = find_root(parent, x->from), b = find_root(parent, x->to);

        if (joins_site(t, x, best)) parent[a < b ? b : a] = a < b ? a : b;
    }
    t->sites = 0;
    for (int k = 0; k < t->nodes; k++)
        t->site[k] = parent[k] == k ? t->sites++ : t->site[parent[k]];
}

/* ---- the whole table ---- */

static void summarize(link_table *t, sample s)
{
    tally_link_cost worst = {0}, worst_of_healthy = {0};

    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++) {
        worst = link_max(worst, x->figures.cost);
        if (has_slow_end(t, x)) continue;
        if (t->site[x->from] == t->site[x->to])
            add_link(&s, x->figures.cost);
        else
            worst_of_healthy = link_max(worst_of_healthy, x->figures.cost);
    }
    t->between = worst_of_healthy.alpha > 0 ? worst_of_healthy : worst;
    t->within = s.count ? median_link(s) : t->between;
}

tally_status link_table_classify(link_table *t)
{
    const size_t n = tally_max(t->count, (size_t)t->nodes);
    TALLY_SCOPED double *values = tally_allocate(3 * n, sizeof *values);

    if (!values) return TALLY_FAIL(MEMORY, "no memory for %zu links", n);
    const sample empty = {values, values + n, values + 2 * n};
    tally_link_cost best = unmeasured;

    for (size_t i = 0; i < t->count; i++)
        best = link_min(best, t->pairs[i].figures.cost);
    find_suspects(t, empty);
    find_slow_hosts(t, best);
    find_sites(t, best);
    summarize(t, empty);
    return TALLY_OK;
}

int link_table_slowest_host(const link_table *t)
{
    int slowest = -1;

    for (int k = 0; k < t->nodes; k++)
        if (t->hosts[k].is_slow &&
            (slowest < 0 || t->hosts[k].link.beta > t->hosts[slowest].link.beta))
            slowest = k;
    return slowest;
}

bool link_pair_is_slow(const link_table *t, const link_pair *x)
{
    /* A single pair is less evidence than all pairs of a host. */
    const tally_link_cost tolerated = {2 * t->within.alpha, 2 * t->within.beta};

    return t->site[x->from] == t->site[x->to] && !has_slow_end(t, x) &&
           link_is_slow(x->figures.cost, tolerated);
}

const link_pair *link_table_slow_pair(const link_table *t)
{
    const link_pair *slowest = NULL;

    for (const link_pair *x = t->pairs; x < t->pairs + t->count; x++)
        if (link_pair_is_slow(t, x) &&
            (!slowest || x->figures.cost.beta > slowest->figures.cost.beta))
            slowest = x;
    return slowest;
}
