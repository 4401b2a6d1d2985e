/* sites.c — groups hosts into sites: the connected components of the links that training would
 * not call slow beside the best one. */

#include "comm/measurement.h"
#include "tools/bench/bench.h"
#include "tools/bench/pairs/pairs.h"

#include <math.h>

enum { SHORT_BYTES = 4 << 10, MEDIUM_BYTES = 64 << 10, LONG_BYTES = 4 << 20 };

static double message_seconds(tally_link_cost link, double bytes)
{
    return link.alpha + bytes * link.beta;
}

static bool crosses_sites(const bench_pairs *p, const bench_pair *x)
{
    return p->site[x->from] != p->site[x->to];
}

/* Keeps the numbers of the sites consecutive. */
static void merge_sites(bench_pairs *p, int a, int b)
{
    const int kept = a < b ? a : b, removed = a + b - kept;

    for (int k = 0; k < p->nodes; k++)
        p->site[k] = p->site[k] == removed ? kept : p->site[k] - (p->site[k] > removed);
    p->sites--;
}

static double median(bench_pairs *p, bool between, bool of_beta)
{
    size_t n = 0;

    for (const bench_pair *x = p->at; x < p->at + p->count; x++)
        if (crosses_sites(p, x) == between)
            p->workspace[n++] = of_beta ? x->stream.link.beta : x->stream.link.alpha;
    return n ? bench_summary(p->workspace, n).median : 0;
}

static tally_link_cost median_link(bench_pairs *p, bool between)
{
    return (tally_link_cost){.alpha = median(p, between, false),
                             .beta = median(p, between, true)};
}

void bench_sites_find(bench_pairs *p)
{
    tally_link_cost best = p->at->stream.link;

    for (const bench_pair *x = p->at; x < p->at + p->count; x++)
        if (message_seconds(x->stream.link, MEDIUM_BYTES) <
            message_seconds(best, MEDIUM_BYTES))
            best = x->stream.link;
    for (p->sites = 0; p->sites < p->nodes; p->sites++)
        p->site[p->sites] = p->sites;
    for (const bench_pair *x = p->at; x < p->at + p->count; x++)
        if (crosses_sites(p, x) && !tally_link_separates_sites(x->stream.link, best))
            merge_sites(p, p->site[x->from], p->site[x->to]);
    p->within = median_link(p, false);
    p->between = median_link(p, true);
}

int bench_sites_width(const bench_pairs *p)
{
    int max = 0;

    for (int s = 0; s < p->sites; s++) {
        int width = 0;

        for (int k = 0; k < p->nodes; k++)
            width += p->site[k] == s;
        if (width > max) max = width;
    }
    return max;
}

bool bench_is_blocked(const int *group, int count, int width)
{
    for (int i = 0; i < count; i++)
        if (group[i] != i / width) return false;
    return true;
}

static double ratio_at(tally_link_cost a, tally_link_cost b, double bytes)
{
    const double ratio = message_seconds(a, bytes) / message_seconds(b, bytes);

    return fmax(ratio, 1 / ratio);
}

const bench_pair *bench_sites_outlier(const bench_pairs *p)
{
    const bench_pair *outlier = NULL;
    double max = 1.5;

    for (const bench_pair *x = p->at; x < p->at + p->count; x++) {
        const tally_link_cost usual = crosses_sites(p, x) ? p->between : p->within;
        const double ratio = fmax(ratio_at(x->stream.link, usual, SHORT_BYTES),
                                  ratio_at(x->stream.link, usual, LONG_BYTES));

        if (!(ratio > max)) continue;
        max = ratio;
        outlier = x;
    }
    return outlier;
}
