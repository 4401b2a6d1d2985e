/* oracle.c — ranks that answer together.  Rank r has r + 1 samples, each with the loss
 * 1/2 |w - r|^2. */

#include "train/common/learner/oracle.h"

#include "support/expect.h"

#include <math.h>

enum { D = 1100, RANKS = 3, SAMPLES = 6 /* of all */, PIECES = 7 };

typedef struct pull {
    int rank;
} pull;

static double target(const tally_objective *f)
{
    return ((const pull *)f->inner)->rank;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    double share = s.weight * (double)s.count, to = target(f);

    (void)l;
    for (size_t i = 0; i < D; i++) {
        g[i] = (tally_real)(share * ((double)w[i] - to));
        score->loss_sum += (double)s.count * pow((double)w[i] - to, 2) / 2;
    }
    score->count += s.count;
    return TALLY_OK;
}

static tally_status along(tally_objective *f, const tally_real *w, tally_samples s,
                          const tally_real *v, tally_real *product, double *slope)
{
    (void)f;
    (void)w;
    (void)slope;
    for (size_t i = 0; i < D; i++)
        product[i] = (tally_real)(s.weight * (double)s.count) * v[i];
    return TALLY_OK;
}

static const tally_objective_ops ops = {
    .name = "pull", .gradient = gradient, .along = along};

/* The mean over samples of (x - r)^2 / 2 and of x - r, times D in the first. */
static double loss_at(double x)
{
    double sum = 0;

    for (int r = 0; r < RANKS; r++)
        sum += (r + 1) * pow(x - r, 2) / 2;
    return D * sum / SAMPLES;
}

static double slope_at(double x)
{
    double sum = 0;

    for (int r = 0; r < RANKS; r++)
        sum += (r + 1) * (x - r);
    return sum / SAMPLES;
}

static tally_status ask(tally_comm *c, void *context)
{
    static thread_local tally_real w[D], g[D], product[D];
    pull of = {c->rank};
    tally_objective f = {.ops = &ops, .inner = &of};
    tally_samples s = {.count = (size_t)c->rank + 1, .weight = 1.0 / SAMPLES};
    const tally_score before = {.loss_sum = 5, .count = 2};
    tally_score after = before;
    learner_oracle o;
    double loss;

    (void)context;
    expect_ok(tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 1, (size_t[]){D}));
    learner_oracle_open(&o, &f, c);
    const tally_oracle answers = learner_oracle_for_rules(&o);
    for (size_t i = 0; i < D; i++)
        w[i] = 4;
    expect_ok(gradient(&f, w, s, g, (tally_listener){0}, &after));
    learner_oracle_record(&o, s, &before, &after);
    expect_ok(answers.slope(answers.context, NULL, NULL, &loss));
    cr_assert(epsilon_eq(dbl, loss, loss_at(4), 1e-6));
    for (size_t i = 0; i < D; i++)
        w[i] = -1;
    expect_ok(answers.slope(answers.context, w, g, &loss));
    cr_assert(epsilon_eq(dbl, loss, loss_at(-1), 1e-6));
    expect_ok(answers.curve(answers.context, w, w, product));
    for (size_t i = 0; i < D; i++) {
        cr_assert(epsilon_eq(dbl, (double)g[i], slope_at(-1), 1e-6));
        cr_assert(epsilon_eq(dbl, (double)product[i], -1, 1e-6));
    }
    learner_oracle_close(&o);
    tally_layout_close(&f.layout);
    return TALLY_OK;
}

Test(oracle, answers_for_the_samples_of_all_ranks)
{
    expect_ok(tally_launch("sim:ranks=3", ask, NULL));
}

/* Piece k is k + 1 values long. */
typedef struct pieces {
    tally_span spans[PIECES];
    tally_real *v;
    int done;
} pieces;

static tally_status work(void *of, size_t k)
{
    pieces *x = of;

    for (size_t i = 0; i < x->spans[k].count; i++)
        x->v[x->spans[k].first + i] += (tally_real)k;
    x->done++;
    return TALLY_OK;
}

static tally_status share(tally_comm *c, void *context)
{
    tally_real v[PIECES * (PIECES + 1) / 2] = {0};
    tally_objective f = {.ops = &ops};
    pieces x = {.v = v};
    learner_oracle o;
    size_t length = 0;

    (void)context;
    for (size_t k = 0; k < PIECES; length += ++k)
        x.spans[k] = (tally_span){length, k + 1};
    learner_oracle_open(&o, &f, c);
    const tally_oracle answers = learner_oracle_for_rules(&o);
    for (int step = 1; step <= 2; step++) {
        expect_ok(answers.deal(answers.context, work, &x, PIECES, x.spans, v));
        for (size_t k = 0; k < PIECES; k++)
            for (size_t i = 0; i < x.spans[k].count; i++)
                cr_assert(eq(dbl, (double)v[x.spans[k].first + i], step * (double)k));
    }
    cr_assert(c->size == 1 ? x.done == 2 * PIECES : x.done < 2 * PIECES);
    learner_oracle_close(&o);
    return TALLY_OK;
}

Test(oracle, deals_work_so_that_every_rank_has_all_of_it)
{
    expect_ok(tally_launch("self", share, NULL));
    expect_ok(tally_launch("sim:ranks=3", share, NULL));
    expect_ok(tally_launch("sim:ranks=8,node=3,rendezvous=true", share, NULL));
}
