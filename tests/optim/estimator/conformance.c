/* conformance.c — what every estimator promises: it is an objective like any other. */

#include "tally/estimator.h"

#include "data/source.h"
#include "optim/estimator/estimator.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/network.h"

#include <math.h>

enum { ROWS = 24, BATCH = 4 };

/* A network inside an estimator: n.f is the estimate. */
typedef struct trial {
    network n;
    tally_objective net;
    tally_sampler sampler;
    tally_estimator e;
} trial;

static void begin(trial *t, const char *estimator, bool agrees)
{
    *t = (trial){0};
    network_open(&t->n, "mlp:hidden=5x4,activation=tanh", "cross_entropy", ROWS, BATCH);
    expect_ok(tally_sampler_open(&t->sampler, &t->n.source, 1, 0, BATCH, 1));
    t->net = t->n.f;
    t->e = (tally_estimator){.sampler = &t->sampler, .seed = 5, .agrees = agrees};
    expect_ok(tally_estimator_open(&t->e, estimator, &t->net));
    tally_estimate(&t->n.f, &t->e);
}

static void end(trial *t)
{
    tally_objective_close(&t->n.f);
    tally_estimator_close(&t->e);
    t->n.f = t->net;
    network_close(&t->n);
}

/* Slices arrive from end to start and do not change after the notification. */
static void expect_whole(const trial *t, const char *name)
{
    const network *n = &t->n;
    size_t left = n->f.layout.length;

    for (size_t i = 0; i < n->heard_count; i++) {
        cr_assert(n->heard[i].first + n->heard[i].count == left, "%s: piece %zu", name,
                  i);
        left = n->heard[i].first;
    }
    cr_assert(left == 0, "%s: %zu weights were not announced", name, left);
    expect_same_bits(name, n->heard_g, n->g, n->f.layout.length);
    for (size_t i = 0; i < n->f.layout.length; i++)
        cr_assert(isfinite(n->g[i]), "%s: [%zu]", name, i);
}

static void each(void (*check)(const char *name))
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_estimator_family, i)); i++)
        check(about->name);
    check("forward:of=weight,directions=3");
    check("forward:of=direction");
    check("forward:losses=group,groups=2");
    check("directional:direction=local");
    check("directional:direction=fixed,directions=3");
    check("zeroth:difference=forward");
    check("local:loss=patch");
    check("local:loss=group,groups=3");
}

/* Several batches, since some estimators have state. */
static void announces(const char *name)
{
    trial t;

    begin(&t, name, false);
    for (uint64_t step = 0; step < 8; step++) {
        tally_score score = {0};

        for (size_t i = 0; i < BATCH; i++)
            t.n.rows[i] = (step * BATCH + i) % ROWS;
        expect_ok(network_gradient(&t.n, BATCH, &score));
        expect_whole(&t, name);
        cr_assert(score.count >= BATCH && score.loss_sum > 0, "%s", name);
    }
    end(&t);
}

Test(estimator, announces_every_weight_once_it_is_final)
{
    each(announces);
}

/* Checkpoints rely on this: b has seen other samples and then takes over a's state. */
static void repeats(const char *name)
{
    trial a, b;
    tally_score score = {0};

    begin(&a, name, false);
    begin(&b, name, false);
    b.n.rows[0] = ROWS - 1;
    expect_ok(network_gradient(&a.n, BATCH, &score));
    expect_ok(network_gradient(&b.n, BATCH, &score));
    b.n.rows[0] = 0;
    for (size_t i = 0; i < a.e.state.count; i++)
        memcpy(b.e.state.at[i], a.e.state.at[i], a.e.state.bytes[i]);
    expect_ok(network_gradient(&a.n, BATCH, &score));
    expect_ok(network_gradient(&b.n, BATCH, &score));
    expect_same_bits(name, a.n.g, b.n.g, a.n.f.layout.length);
    end(&a);
    end(&b);
}

Test(estimator, is_a_function_of_state_and_samples)
{
    each(repeats);
}

static void survives(const char *name)
{
    trial t;
    tally_score score = {0};

    begin(&t, name, false);
    expect_ok(network_gradient(&t.n, BATCH, &score));
    expect_ok(network_gradient(&t.n, 0, &score));
    expect_whole(&t, name);
    end(&t);
}

/* This happens when there are fewer samples than ranks. */
Test(estimator, a_step_without_samples_is_one)
{
    each(survives);
}

static tally_status parabola(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_score *score)
{
    (void)f;
    (void)s;
    score->loss_sum += w[0] * w[0] + w[1] * w[1] + w[2] * w[2];
    score->count++;
    return TALLY_OK;
}

Test(estimator, layerwise_estimators_need_a_network)
{
    static const tally_objective_ops ops = {.name = "parabola", .value = parabola};
    tally_objective f = {.ops = &ops};
    size_t shape = 3;

    expect_ok(tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 1, &shape));
    for (size_t i = 0; i < 2; i++) {
        const char *const names[] = {"local", "forward"};
        tally_estimator e = {0};

        expect_fail(tally_estimator_open(&e, names[i], &f), UNSUPPORTED,
                    "needs a network with layers, and objective parabola is not one");
        tally_estimator_close(&e);
    }
    tally_layout_close(&f.layout);
}
