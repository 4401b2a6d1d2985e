/* sharpness.c — the largest eigenvalue of a loss's Hessian, by power iteration.
 *
 *     v <- H v / |H v|,   lambda = v' H v        H of the mean loss over some samples
 *
 * Each product with H is exact and costs about two gradients; H itself is never formed.
 *
 *     ./sharpness            or: ./sharpness mlp:hidden=64,activation=gelu */

#include <tally/tally.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROWS = 256, ITERATIONS = 30 };

static double dot(const tally_real *a, const tally_real *b, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += (double)a[i] * (double)b[i];
    return sum;
}

/* v starts anywhere but at 0, and ends as the eigenvector. */
static tally_status iterate(tally_objective *f, tally_samples s, const tally_real *w,
                            tally_real *v, tally_real *product, double *lambda)
{
    const size_t n = f->layout.length;

    for (int k = 0; k < ITERATIONS; k++) {
        double length = sqrt(dot(v, v, n));

        for (size_t i = 0; i < n; i++)
            v[i] = (tally_real)((double)v[i] / length);
        TALLY_TRY(tally_hessian_product(f, w, s, v, product));
        *lambda = dot(v, product, n);
        for (size_t i = 0; i < n; i++)
            v[i] = product[i];
    }
    return TALLY_OK;
}

static tally_status measure(const char *model, double *lambda)
{
    uint64_t rows[ROWS];
    tally_samples s = {.rows = rows, .count = ROWS, .weight = 1.0 / ROWS};
    tally_source source = {0};
    tally_objective f = {0};

    for (uint64_t i = 0; i < ROWS; i++)
        rows[i] = i;
    TALLY_TRY(tally_source_open(&source, "digits"));
    TALLY_TRY(tally_net_open(&f, model, "cross_entropy", &source, ROWS));
    tally_real *w = calloc(3 * f.layout.length, sizeof *w);
    tally_real *v = w + f.layout.length, *product = v + f.layout.length;

    if (!w) return TALLY_FAIL(MEMORY, "no memory for %zu weights", f.layout.length);
    TALLY_TRY(f.ops->init(&f, 1, w));
    for (size_t i = 0; i < f.layout.length; i++)
        v[i] = 1;
    TALLY_TRY(iterate(&f, s, w, v, product, lambda));
    free(w);
    tally_objective_close(&f);
    tally_source_close(&source);
    return TALLY_OK;
}

int main(int argc, char *argv[])
{
    const char *model = argc > 1 ? argv[1] : "mlp:hidden=64";
    double lambda = 0;
    tally_status status = measure(model, &lambda);

    if (status)
        fprintf(stderr, "%s\n", tally_error_sentence());
    else
        printf("%s: the loss bends by %.3f\n", model, lambda);
    return (int)status;
}
