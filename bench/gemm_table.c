/* gemm_table.c — checks the table of kernels/gemm/gemm.c on this CPU and with these libraries.
 *
 * For the three multiplications of each layer and batch size, every float backend runs in turn on
 * one thread.  A row has their median GFLOP/s, and the table's choice as a share of the best. */

#include "base/system/clock.h"
#include "kernels/gemm/gemm.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 5, WAYS = TALLY_DOTS + 1, MAX_VALUES = 1 << 22 };

static const char *const way_names[WAYS] = {"OpenBLAS", "sgemm",  "matmul",
                                            "stream",   "packed", "dots"};

static int compare(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) -
           (*(const double *)a < *(const double *)b);
}

static double time_way(tally_way way, const tally_gemm *g)
{
    const double flops = 2.0 * (double)(g->p.rows * g->p.columns * g->p.inner);
    const int repeats = (int)ceil(2e7 / flops);
    const double start = tally_monotonic_seconds();

    for (int i = 0; i < repeats; i++)
        tally_gemm_by(way, g);
    return 1e-9 * flops * repeats / (tally_monotonic_seconds() - start);
}

/* Returns the share of the table's choice. */
static double print_row(const tally_gemm *g)
{
    static const char *const turns[] = {"NT", "NN", "TN"};
    const tally_way chosen = tally_gemm_way(g->turn, g->p);
    double rates[WAYS][ROUNDS] = {{0}}, best = 0;
    bool works[WAYS];

    for (int way = 0; way < WAYS; way++)
        works[way] =
            (way != TALLY_DOTS || g->p.rows <= 16) && tally_gemm_by((tally_way)way, g);
    for (int round = 0; round < ROUNDS; round++)
        for (int way = 0; way < WAYS; way++)
            if (works[way]) rates[way][round] = time_way((tally_way)way, g);
    printf("%s %4zu x %4zu x %4zu", turns[g->turn], g->p.rows, g->p.columns,
           g->p.inner);
    for (int way = 0; way < WAYS; way++) {
        qsort(rates[way], ROUNDS, sizeof(double), compare);
        best = fmax(best, rates[way][ROUNDS / 2]);
        printf(" %8.0f", rates[way][ROUNDS / 2]);
    }
    const double share = rates[works[chosen] ? chosen : TALLY_BLAS][ROUNDS / 2] / best;

    printf("  %-8s %.2f\n", way_names[chosen], share);
    return share;
}

static void print_table(const tally_real *a, const tally_real *b, tally_real *c)
{
    static const size_t layers[][2] = {
        {64,   64  },
        {512,  10  },
        {784,  128 },
        {128,  512 },
        {784,  512 },
        {1024, 1024}
    };
    static const size_t batches[] = {4, 16, 32, 128, 512};
    double log_sum = 0, worst = 1, count = 0;

    for (int turn = TALLY_NT; turn <= TALLY_TN; turn++)
        for (size_t l = 0; l < sizeof layers / sizeof *layers; l++)
            for (size_t i = 0; i < sizeof batches / sizeof *batches; i++) {
                const size_t batch = batches[i], in = layers[l][0], out = layers[l][1];
                const tally_product sizes[] = {
                    {batch, out, in   },
                    {batch, in,  out  },
                    {out,   in,  batch}
                };
                const tally_gemm g =
                    tally_gemm_of((tally_turn)turn, sizes[turn], a, b, c);
                const double share = print_row(&g);

                log_sum += log(share);
                worst = fmin(worst, share);
                count++;
            }
    printf("the choice reaches %.2f of the best (geometric mean), and at least %.2f\n",
           exp(log_sum / count), worst);
}

int main(void)
{
    const size_t n = MAX_VALUES;
    tally_real *values = tally_allocate(3 * n, sizeof *values);
    char libraries[256];

    if (!values) return 1;
    for (size_t i = 0; i < 2 * n; i++)
        values[i] = (tally_real)(i % 101) / 50 - 1;
    tally_gemm_threads(1);
    tally_gemm_describe(libraries, sizeof libraries);
    printf("%s\n%21s", libraries, "");
    for (int way = 0; way < WAYS; way++)
        printf(" %8s", way_names[way]);
    printf("  choice\n");
    print_table(values, values + n, values + 2 * n);
    free(values);
    return 0;
}
