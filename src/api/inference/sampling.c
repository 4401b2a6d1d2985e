/* sampling.c — draws the next token: temperature, then top-k, then top-p.
 *
 *     weight = p^(1/T), among the k most probable tokens
 *     of those, keep the fewest whose weights are a share top_p of the sum
 *
 * Top-p: Holtzman et al., The Curious Case of Neural Text Degeneration, 2019,
 * arXiv:1904.09751.  Tokens that tie with the last one kept are kept too. */

#include "api/inference/sampling.h"

#include "kernels/random/random.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The k-th largest of v[0..n), which it reorders: Hoare, Algorithm 65: Find, 1961. */
static tally_real find_kth(tally_real *v, size_t n, size_t k)
{
    ptrdiff_t first = 0, last = (ptrdiff_t)n - 1, wanted = (ptrdiff_t)k - 1;

    while (first < last) {
        const tally_real pivot = v[wanted];
        ptrdiff_t i = first, j = last;

        while (i <= j) {
            while (v[i] > pivot)
                i++;
            while (v[j] < pivot)
                j--;
            if (i > j) break;
            tally_real other = v[i];

            v[i++] = v[j];
            v[j--] = other;
        }
        if (j < wanted) first = i;
        if (wanted < i) last = j;
    }
    return v[wanted];
}

static int descending(const void *a, const void *b)
{
    const tally_real x = *(const tally_real *)a, y = *(const tally_real *)b;

    return (x < y) - (x > y);
}

/* The smallest weight that top-p keeps.  Weights below (1 - top_p) / n of the sum cannot be
 * needed, so few are sorted. */
static tally_real find_nucleus(const tally_real *weight, size_t n, double top_p,
                               tally_real *scratch)
{
    double sum = 0, kept = 0;
    size_t count = 0, i = 0;

    for (size_t k = 0; k < n; k++)
        sum += (double)weight[k];
    for (size_t k = 0; k < n; k++)
        if ((double)weight[k] >= (1 - top_p) * sum / (double)n)
            scratch[count++] = weight[k];
    qsort(scratch, count, sizeof *scratch, descending);
    while (i + 1 < count && (kept += (double)scratch[i]) < top_p * sum)
        i++;
    return count ? scratch[i] : 0;
}

uint32_t tally_sample_token(const tally_completion *options, uint64_t t, tally_real *p,
                            size_t n, size_t best, tally_real *scratch)
{
    const tally_generation *o = &options->generation;
    const tally_real largest = p[best];
    tally_real least = 0;
    double sum = 0;
    size_t i = 0;

    if (o->temperature == 0) return (uint32_t)best;
    if (o->top_k && o->top_k < n) {
        memcpy(scratch, p, n * sizeof *p);
        least = find_kth(scratch, n, (size_t)o->top_k);
    }
    for (size_t k = 0; k < n; k++)
        p[k] = p[k] < least
                   ? 0
                   : (tally_real)pow((double)(p[k] / largest), 1 / o->temperature);
    least = options->top_p > 0 && options->top_p < 1
                ? find_nucleus(p, n, options->top_p, scratch)
                : 0;
    for (size_t k = 0; k < n; k++) {
        if (p[k] < least) p[k] = 0;
        sum += (double)p[k];
    }
    double left = sum * tally_random_uniform(o->seed, TALLY_FOR_WRITING, t, 0);

    while (i < n && (left -= (double)p[i]) >= 0)
        i++;
    return (uint32_t)(i < n ? i : best);
}
