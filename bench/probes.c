/* probes.c — what a probe costs beside the products with the Hessian that it asks for.
 *
 *     bench_probes PRODUCTS ROUNDS [OPTION VALUE]...
 *         a run of tally train with those options, which is opened and not trained: in each
 *         round so many bare products, then the probes trace and largest of as many, by
 *         the processor's time.  A ratio is of two turns of a round. */

#include "run/metrics/probes.h"

#include "tally/tally.h"

#include "base/system/clock.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS_MOST = 1000, PROBES = 2 };

typedef struct job {
    int count;
    char **words; /* PRODUCTS ROUNDS [OPTION VALUE]... */
    uint64_t products, rounds;
    double ratio[PROBES][ROUNDS_MOST];
} job;

/* The rows that probes look at. */
static tally_status multiply(tally_run *run, uint64_t products, double *seconds)
{
    size_t n = run->net.layout.length;
    tally_real *v = tally_allocate(n, 2 * sizeof *v);
    const uint64_t *rows = run->probes->at[0].rows;
    size_t count = run->probes->at[0].count;
    tally_samples s = {.rows = rows, .count = count, .weight = 1.0 / (double)count};
    tally_status status = v ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a product");

    for (size_t i = 0; v && i < n; i++)
        v[i] = 1;
    double begin = tally_thread_seconds();
    for (uint64_t k = 0; k < products && !status; k++)
        status = tally_hessian_product(&run->net, run->w, s, v, v + n);
    *seconds = tally_thread_seconds() - begin;
    free(v);
    return status;
}

static tally_status probe(tally_run *run, size_t i, double *seconds)
{
    const tally_probe_point at = {run->w, (double)NAN, (double)NAN};
    tally_finding finding;
    double begin = tally_thread_seconds();
    tally_status status = tally_probes_measure(run, i, at, &finding);

    *seconds = tally_thread_seconds() - begin;
    free(finding.cells);
    return status;
}

static tally_status prepare(tally_run *run, tally_comm *c, const job *j)
{
    char spec[128];

    snprintf(spec, sizeof spec, "trace:samples=%llu+largest:steps=%llu",
             (unsigned long long)j->products, (unsigned long long)j->products);
    TALLY_TRY(tally_run_set(run, "probe", spec));
    for (int k = 2; k + 1 < j->count; k += 2)
        TALLY_TRY(tally_run_set(run, j->words[k], j->words[k + 1]));
    TALLY_TRY(tally_run_open(run, c));
    for (size_t i = 0; i < PROBES; i++) /* chooses its rows, warms up */
        TALLY_TRY(probe(run, i, &(double){0}));
    return TALLY_OK;
}

static int by_size(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static tally_status on_rank(tally_comm *c, void *context)
{
    job *j = context;
    tally_run run = {0};
    tally_status status = prepare(&run, c, j);
    double bare = 0, with;

    for (uint64_t round = 0; round < j->rounds && !status; round++) {
        status = multiply(&run, j->products, &bare);
        for (size_t i = 0; i < PROBES && !status; i++) {
            status = probe(&run, i, &with);
            j->ratio[i][round] = with / bare;
        }
    }
    for (size_t i = 0; i < PROBES && !status; i++) {
        double *x = j->ratio[i];

        qsort(x, j->rounds, sizeof *x, by_size);
        printf("%-8s %.3f [%.3f to %.3f] of %llu products of %.1f ms\n",
               run.probes->at[i].ops->about.name, x[j->rounds / 2], x[j->rounds / 4],
               x[3 * j->rounds / 4], (unsigned long long)j->products,
               1e3 * bare / (double)j->products);
    }
    tally_run_close(&run);
    return status;
}

int main(int count, char **words)
{
    static job j;

    j.count = count - 1;
    j.words = words + 1;
    if (j.count >= 2) {
        j.products = strtoull(j.words[0], NULL, 10);
        j.rounds = strtoull(j.words[1], NULL, 10);
    }
    if (j.count % 2 || j.products < 2 || j.rounds < 1 || j.rounds > ROUNDS_MOST) {
        fputs("usage: bench_probes PRODUCTS ROUNDS [OPTION VALUE]...\n", stderr);
        return 2;
    }
    tally_status status = tally_launch("self", on_rank, &j);
    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    return (int)status;
}
