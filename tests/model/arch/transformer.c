/* A transformer learns what only attention can tell it, and refuses what is no text. */

#include "tally/model.h"

#include "kernels/random/random.h"
#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { ROWS = 32, PLACES = 12, TOKENS = 5, PERIOD = 3 };

/* Three tokens by chance, again and again. */
typedef struct book {
    memory_samples samples;
    tally_source source;
    tally_real x[ROWS * PLACES];
    int32_t label[ROWS * PLACES];
    uint64_t rows[ROWS];
} book;

static int32_t token(size_t row, size_t place)
{
    return (int32_t)(tally_random(1, TALLY_FOR_TESTS, row, place % PERIOD) % TOKENS);
}

static void open_book(book *b)
{
    *b = (book){0};
    for (size_t i = 0; i < ROWS * PLACES; i++) {
        b->x[i] = (tally_real)token(i / PLACES, i % PLACES);
        b->label[i] = token(i / PLACES, i % PLACES + 1);
    }
    for (size_t i = 0; i < ROWS; i++)
        b->rows[i] = i;
    b->samples = (memory_samples){ROWS, PLACES, TOKENS, b->x, b->label, PLACES};
    b->source = memory_source(&b->samples);
}

/* Adam's step, written out; returns the mean loss before it. */
static double step(book *b, tally_objective *f, tally_real *w, tally_real *g, double *m,
                   int t)
{
    tally_samples s = {.rows = b->rows, .count = ROWS, .weight = 1.0 / ROWS};
    size_t n = f->layout.length;
    tally_score score = {0};

    expect_ok(f->ops->gradient(f, w, s, g, (tally_listener){0}, &score));
    for (size_t i = 0; i < n; i++) {
        m[i] += 0.1 * ((double)g[i] - m[i]);
        m[n + i] += 0.01 * ((double)g[i] * (double)g[i] - m[n + i]);
        double root = sqrt(m[n + i] / (1 - pow(0.99, t)));

        w[i] -= (tally_real)(0.01 * m[i] / (1 - pow(0.9, t)) / (root + 1e-8));
    }
    return score.loss_sum / (double)score.count;
}

/* After three places the next token is the one that stood there three places before, and
 * the third is known, too; of the first two nothing is. */
static void expect_learning(const char *model, double slack)
{
    const double chance = log(TOKENS) * (PERIOD - 1) / PLACES;
    book b;
    tally_objective f;
    double loss = 0;

    open_book(&b);
    expect_ok(tally_net_open(&f, model, "cross_entropy", &b.source, ROWS));
    tally_real *w = random_reals(1, f.layout.length),
               *g = random_reals(2, f.layout.length);
    double *m = calloc(2 * f.layout.length, sizeof *m);

    expect_ok(f.ops->init(&f, 1, w));
    for (int t = 1; t <= 150; t++)
        loss = step(&b, &f, w, g, m, t);
    cr_expect(loss < chance + slack, "%s: loss %g, expected about %g", model, loss,
              chance);
    free(w);
    free(g);
    free(m);
    tally_objective_close(&f);
}

Test(transformer, learns_what_stands_some_places_before)
{
    expect_learning("transformer:layers=2,heads=2,width=16", 0.1);
    expect_learning("transformer:layers=2,heads=2,width=16,dropout=0.05", 0.4);
    expect_learning("transformer:layers=2,heads=2,width=16,positions=rotary,tied=false",
                    0.1);
}

/* Of each product the factors have 8 bits: the gradient turns by a few of their epsilons,
 * 2^-8, and by no more. */
Test(transformer, in_bf16_has_about_the_same_gradient)
{
    const char *model = "transformer:layers=2,heads=2,width=16,deviation=0.2";
    double dot = 0, length[2] = {0};
    book b;
    tally_objective f[2];
    tally_real *g[2], *w = NULL;

    open_book(&b);
    for (int i = 0; i < 2; i++) {
        tally_samples s = {.rows = b.rows, .count = ROWS, .weight = 1.0 / ROWS};

        expect_ok(tally_net_open_in(&f[i], i ? "bf16" : "float", model, "cross_entropy",
                                    &b.source, ROWS));
        g[i] = random_reals(2, f[i].layout.length);
        if (!w) w = random_reals(1, f[i].layout.length);
        expect_ok(f[i].ops->init(&f[i], 1, w));
        expect_ok(f[i].ops->gradient(&f[i], w, s, g[i], (tally_listener){0},
                                     &(tally_score){0}));
    }
    for (size_t i = 0; i < f[0].layout.length; i++) {
        dot += (double)g[0][i] * (double)g[1][i];
        for (int k = 0; k < 2; k++)
            length[k] += (double)g[k][i] * (double)g[k][i];
    }
    dot /= sqrt(length[0]) * sqrt(length[1]);
    cr_expect(dot > 0.999 && dot < 1 - 1e-9, "cosine %.12g", dot);
    for (int i = 0; i < 2; i++) {
        tally_objective_close(&f[i]);
        free(g[i]);
    }
    free(w);
}

static void refuse(book *b, const char *model, tally_status status, const char *words)
{
    tally_objective f;

    cr_expect(tally_net_open(&f, model, "cross_entropy", &b->source, ROWS) == status);
    cr_expect(strstr(tally_error_sentence(), words) != NULL, "\"%s\" lacks \"%s\"",
              tally_error_sentence(), words);
}

Test(transformer, says_what_does_not_fit)
{
    book b;

    open_book(&b);
    refuse(&b, "transformer:heads=3", TALLY_OPTION,
           "3 heads do not divide a width of 128");
    refuse(&b, "transformer:width=12,positions=rotary", TALLY_OPTION,
           "heads of even width");
    b.source.labels = 0;
    refuse(&b, "transformer", TALLY_MISMATCH, "needs text data");
}

Test(transformer, names_a_token_that_there_is_not)
{
    book b;
    tally_objective f;
    tally_score score = {0};

    open_book(&b);
    expect_ok(tally_net_open(&f, "transformer:layers=1,width=8", "cross_entropy",
                             &b.source, ROWS));
    tally_real *w = random_reals(1, f.layout.length);

    b.x[0] = (tally_real)0.5;
    expect_fail(
        f.ops->value(&f, w, (tally_samples){.rows = b.rows, .count = 1}, &score),
        MISMATCH, "token 0.5 is not an integer from 0 to 4");
    free(w);
    tally_objective_close(&f);
}
