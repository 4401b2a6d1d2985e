/* fit.c — fits a line to ping-pong times, within a node and between nodes.
 *
 *     t(n)         = alpha + n beta: Hockney, The communication challenge for MPP, 1994
 *     beta         the median slope between the large sizes: Theil, A rank-invariant
 *                  method of linear and polynomial regression analysis, 1950; Sen,
 *                  Estimates of the regression coefficient based on Kendall's tau, 1968
 *     alpha        t(smallest) - smallest beta
 *
 * The fit is robust, because times jump where a library changes its protocol. */

#include "tools/bench/net/fit.h"

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/nodes.h"

#include <math.h>

enum { MAX_PAIRS = 4 };

static const size_t large = 64 << 10;

typedef struct sample { /* one round of one pair */
    double seconds[CLI_SIZES_MOST];
} sample;

typedef struct fitter {
    link_probe probe;
    const link_table *table;
    const cli_sizes *sizes;
    int pairs[MAX_PAIRS][2]; /* of ranks */
    sample *samples;
    double *values; /* workspace, one per sample */
} fitter;

const char *bench_link_name(bench_link_class k, cli_style style)
{
    if (style == CLI_TEXT) return k == BENCH_NODE ? "same host" : "other host";
    return k == BENCH_NODE ? "same node" : "other node";
}

/* ---- the line ---- */

static double median_slope(const cli_sizes *sizes, const double *seconds, size_t least,
                           double *slopes)
{
    size_t n = 0;

    for (size_t i = 0; i < sizes->count; i++)
        for (size_t k = 0; k < sizes->count; k++)
            if (sizes->at[i] >= least && sizes->at[i] < sizes->at[k])
                slopes[n++] =
                    (seconds[k] - seconds[i]) / (double)(sizes->at[k] - sizes->at[i]);
    return n ? bench_summary(slopes, n).median : (double)NAN;
}

bench_line bench_fit(const cli_sizes *sizes, const double *seconds)
{
    double slopes[CLI_SIZES_MOST * CLI_SIZES_MOST / 2];
    double beta = median_slope(sizes, seconds, large, slopes);
    size_t smallest = 0;

    if (isnan(beta)) beta = median_slope(sizes, seconds, 0, slopes);
    for (size_t i = 1; i < sizes->count; i++)
        if (sizes->at[i] < sizes->at[smallest]) smallest = i;
    beta = fmax(beta, 0);
    double alpha = seconds[smallest] - beta * (double)sizes->at[smallest];
    return (bench_line){fmax(alpha, 0), beta};
}

/* ---- the samples ---- */

static bool is_of_class(const link_table *t, int a, int b, bench_link_class class)
{
    if (class == BENCH_NODE) return a == b;
    return a != b && t->site[a] == t->site[b] && !t->hosts[a].is_slow &&
           !t->hosts[b].is_slow;
}

/* Counts the pairs of a class.  If link->pairs has their number, it keeps some, evenly spread. */
static void choose_pairs(fitter *f, bench_link_class class, bench_link *link)
{
    const tally_comm *c = f->probe.comm;
    const long all = link->pairs, wanted = all < MAX_PAIRS ? all : MAX_PAIRS;
    int kept = 0;

    link->pairs = 0;
    for (int a = 0; a < c->size; a++)
        for (int b = a + 1; b < c->size; b++) {
            if (!is_of_class(f->table, c->topology->node[a], c->topology->node[b],
                             class))
                continue;
            if (kept < wanted && link->pairs == kept * all / wanted) {
                f->pairs[kept][0] = a;
                f->pairs[kept++][1] = b;
            }
            link->pairs++;
        }
    link->measured = kept;
}

/* The other ranks sleep, and then receive the sample. */
static tally_status take_sample(fitter *f, const int pair[2], sample *s)
{
    link_probe *p = &f->probe;
    tally_comm *c = p->comm;

    p->peer = pair[c->rank == pair[0]];
    if (c->rank == pair[1]) TALLY_TRY(link_probe_respond(p));
    if (c->rank != pair[0]) return bench_sleep_until_told(c, pair[0], s, sizeof *s);
    for (size_t i = 0; i < f->sizes->count; i++)
        TALLY_TRY(link_probe_ping_pong(p, f->sizes->at[i], &s->seconds[i]));
    TALLY_TRY(link_probe_finish(p));
    for (int r = 0; r < c->size; r++)
        if (r != c->rank) TALLY_TRY(tally_send(c, r, BENCH_TAG, s, sizeof *s));
    return TALLY_OK;
}

static void summarize(const fitter *f, size_t n, bench_link *link)
{
    for (size_t k = 0; k < n; k++)
        f->values[k] = bench_fit(f->sizes, f->samples[k].seconds).alpha;
    link->alpha = bench_summary(f->values, n);
    for (size_t k = 0; k < n; k++)
        f->values[k] = bench_fit(f->sizes, f->samples[k].seconds).beta;
    link->beta = bench_summary(f->values, n);
    for (size_t i = 0; i < f->sizes->count; i++) {
        const double line =
            link->alpha.median + link->beta.median * (double)f->sizes->at[i];

        for (size_t k = 0; k < n; k++)
            f->values[k] = f->samples[k].seconds[i];
        link->at[i] = bench_summary(f->values, n);
        link->misfit = fmax(link->misfit, fabs(link->at[i].median - line) / line);
    }
}

static tally_status fit_class(fitter *f, bench_link_class class, size_t rounds,
                              bench_link *link)
{
    *link = (bench_link){0};
    choose_pairs(f, class, link);
    choose_pairs(f, class, link);
    const size_t pairs = (size_t)link->measured;

    if (pairs == 0) return TALLY_OK;
    for (size_t k = 0; k < rounds * pairs; k++)
        TALLY_TRY(take_sample(f, f->pairs[k % pairs], &f->samples[k]));
    summarize(f, rounds * pairs, link);
    return TALLY_OK;
}

tally_status bench_fit_links(tally_comm *c, const link_table *table,
                             const cli_sizes *sizes, uint64_t rounds,
                             bench_link links[BENCH_LINKS])
{
    TALLY_SCOPED_ARENA arena = {0};
    fitter f = {.table = table, .sizes = sizes};
    size_t largest = 0;

    for (size_t i = 0; i < sizes->count; i++)
        largest = tally_max(largest, sizes->at[i]);
    f.probe = link_probe_open(c, largest, &arena);
    f.samples = tally_arena_allocate(&arena, MAX_PAIRS * rounds, sizeof *f.samples);
    f.values = tally_arena_allocate(&arena, MAX_PAIRS * rounds, sizeof *f.values);
    TALLY_TRY(
        tally_agree(c, tally_arena_check(&arena, "messages of %zu bytes", largest)));
    TALLY_TRY(fit_class(&f, BENCH_NODE, rounds, &links[BENCH_NODE]));
    return fit_class(&f, BENCH_NETWORK, rounds, &links[BENCH_NETWORK]);
}
