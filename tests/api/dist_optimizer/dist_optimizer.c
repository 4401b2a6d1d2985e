/* dist_optimizer.c — a program's own loop gets the weights of a run with the same options. */

#include "tally/tally.h"

#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { LENGTH = 200, STEPS = 12 };

static const size_t length = LENGTH;
static const double lr = 0.125;

/* Pairs of a name and a value, then NULL. */
typedef const char *options[11];

static const options synchronous[] = {
    {"exchange",  "vote",     "optimizer", "signum"                },
    {"optimizer", "momentum", "mix",       "outer:every=4"         },
    {"optimizer", "sgd",      "mix",       "outer:every=3,rate=0.7", "outer", "nesterov", "codec",
     "topk:k=0.2", "exchange", "gather"},
    {"optimizer", "sgd",    "mix",                         "outer:every=5,delay=1"                                      },
    {"optimizer",           "sgd",           "mix",                 "gossip:graph=ring"                                },
};

static const options server = {"trainer", "server:servers=all", "consistency",
                               "ssp:bound=1"};

static tally_real target(int rank, size_t i)
{
    return (tally_real)((i * (size_t)(rank + 3)) % 11) / 4;
}

/* Of half the squared distance to the rank's target. */
static void differentiate(int rank, const tally_real *w, double weight, tally_real *g)
{
    for (size_t i = 0; i < LENGTH; i++)
        g[i] = (tally_real)weight * (w[i] - target(rank, i));
}

static tally_status open_optimizer(tally_dist_optimizer **o, tally_comm *c,
                                   const char *const *how, tally_real *w)
{
    for (size_t i = 0; i < LENGTH; i++)
        w[i] = (tally_real)c->rank;
    TALLY_TRY(tally_dist_optimizer_new(o));
    for (; *how; how += 2)
        TALLY_TRY(tally_dist_optimizer_set(*o, how[0], how[1]));
    TALLY_TRY(tally_dist_optimizer_add(*o, "w", TALLY_WEIGHT, 1, &length));
    tally_dist_optimizer_watch(*o, NULL, NULL);
    return tally_dist_optimizer_open(*o, c, w);
}

static tally_status take_steps(tally_dist_optimizer *o, int rank, int steps,
                               tally_real *w)
{
    tally_real g[LENGTH];

    for (int step = 0; step < steps; step++) {
        differentiate(rank, w, 1, g);
        TALLY_TRY(tally_dist_optimizer_step(o, lr, g, w));
    }
    return TALLY_OK;
}

static tally_status train(tally_comm *c, const char *const *how, int steps,
                          tally_real *w)
{
    tally_dist_optimizer *o;
    tally_status status = open_optimizer(&o, c, how, w);

    if (!status) status = take_steps(o, c->rank, steps, w);
    if (!status) status = tally_dist_optimizer_finish(o, w);
    tally_dist_optimizer_close(o);
    return status;
}

static double distance(const tally_real *a, const tally_real *b)
{
    double most = 0;

    for (size_t i = 0; i < LENGTH; i++)
        most = fmax(most, fabs((double)a[i] - (double)b[i]));
    return most;
}

/* ---- the same as a run ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    (void)f, (void)seed;
    memset(w, 0, LENGTH * sizeof *w);
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    differentiate(*(const int *)f->inner, w, s.weight, g);
    score->count++;
    return l.ready ? l.ready(l.context, (tally_span){0, LENGTH}) : TALLY_OK;
}

static tally_status compare_with_run(tally_comm *c, void *context)
{
    static const tally_objective_ops ops = {
        .name = "targets", .init = init, .gradient = gradient};
    tally_objective f = {.ops = &ops, .inner = &c->rank};
    tally_run run = {.objective = &f};
    tally_real w[LENGTH];

    expect_ok(train(c, context, STEPS, w));
    expect_ok(tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 1, &length));
    for (const char *const *how = context; *how; how += 2)
        expect_ok(tally_run_set(&run, how[0], how[1]));
    expect_ok(tally_run_set(&run, "lr", "0.125"));
    expect_ok(tally_run_set(&run, "steps", "12"));
    expect_ok(tally_run_open(&run, c));
    expect_ok(tally_run_train(&run));
    /* The last round of gossip averages once more, which rounds values below 4. */
    cr_assert(lt(dbl, distance(w, run.w), 1e-6), "%s", ((const char **)context)[3]);
    tally_run_close(&run);
    tally_objective_close(&f);
    return TALLY_OK;
}

Test(dist_optimizer, has_the_weights_of_a_run)
{
    for (size_t i = 0; i < sizeof synchronous / sizeof *synchronous; i++)
        expect_ok(
            tally_launch("sim:ranks=4", compare_with_run, (void *)synchronous[i]));
}

static tally_status compare_methods(tally_comm *c, void *context)
{
    const options *two = context;
    tally_real first[LENGTH], second[LENGTH];

    expect_ok(train(c, two[0], STEPS, first));
    expect_ok(train(c, two[1], STEPS, second));
    cr_assert(eq(dbl, distance(first, second), 0), "%s", two[0][1]);
    return TALLY_OK;
}

Test(dist_optimizer, derives_worker_momentum_and_the_groups_of_gossip)
{
    static const options robust[] = {
        {"aggregate",  "median"        },
        { "aggregate", "median", "optimizer", "local_momentum"}
    };
    static const options gossip[] = {
        {"mix",     "gossip:graph=ring"},
        { "mix", "gossip:graph=ring",                 "groups", "4"}
    };

    expect_ok(tally_launch("sim:ranks=3", compare_methods, (void *)robust));
    expect_ok(tally_launch("sim:ranks=8,node=2", compare_methods, (void *)gossip));
}

/* ---- state ---- */

static tally_status resume_in_a_round(tally_comm *c, void *how)
{
    tally_real expected[LENGTH], w[LENGTH], ignored[LENGTH];
    tally_dist_optimizer *first, *second;
    void *bytes;
    size_t size;

    expect_ok(train(c, how, STEPS, expected));
    expect_ok(open_optimizer(&first, c, how, w));
    expect_ok(take_steps(first, c->rank, 7, w));
    expect_ok(tally_dist_optimizer_save(first, &bytes, &size));
    expect_fail(tally_dist_optimizer_restore(first, bytes, size), OPTION,
                "the first step");
    expect_ok(open_optimizer(&second, c, how, ignored));
    tally_dist_optimizer_close(first);
    expect_fail(tally_dist_optimizer_restore(second, bytes, c->rank ? size : 5), FORMAT,
                "state");
    expect_ok(tally_dist_optimizer_restore(second, bytes, size));
    expect_ok(take_steps(second, c->rank, STEPS - 7, w));
    expect_ok(tally_dist_optimizer_finish(second, w));
    cr_assert(le(dbl, distance(w, expected), 0), "%s", ((const char **)how)[3]);
    tally_dist_optimizer_close(second);
    free(bytes);
    return TALLY_OK;
}

Test(dist_optimizer, resumes_bit_for_bit)
{
    for (size_t i = 0; i < sizeof synchronous / sizeof *synchronous; i++)
        expect_ok(
            tally_launch("sim:ranks=3", resume_in_a_round, (void *)synchronous[i]));
}

/* The options with which a state is saved, and those of a program that leaves some of them open. */
static const options resumed[][2] = {
    {{"compression", "sign:block=192", "optimizer", "adamw:beta1=0.6"},
     {"compression", "sign", "optimizer", "adamw"}                                          },
    {{"exchange", "vote:feedback=0", "optimizer", "adamw"},             {"exchange", "vote"}},
    {{"mix", "gossip:graph=ring", "groups", "0"},                       {"mix", "gossip"}   },
    {{"strategy", "diloco", "mix.every", "4", "optimizer", "sgd"},
     {"strategy", "diloco"}                                                                 },
};

static tally_status resume_with_stored_options(tally_comm *c, void *context)
{
    const options *how = context;
    tally_real expected[LENGTH], w[LENGTH], ignored[LENGTH];
    tally_dist_optimizer *o;
    void *bytes;
    size_t size;

    expect_ok(train(c, how[0], STEPS, expected));
    expect_ok(open_optimizer(&o, c, how[0], w));
    expect_ok(take_steps(o, c->rank, 7, w));
    expect_ok(tally_dist_optimizer_save(o, &bytes, &size));
    tally_dist_optimizer_close(o);
    expect_ok(
        open_optimizer(&o, c, (options){"compression", "sign:block=64"}, ignored));
    expect_fail(tally_dist_optimizer_restore(o, bytes, size), MISMATCH,
                "was saved with");
    tally_dist_optimizer_close(o);
    expect_ok(open_optimizer(&o, c, how[1], ignored));
    expect_ok(tally_dist_optimizer_restore(o, bytes, size));
    expect_ok(take_steps(o, c->rank, STEPS - 7, w));
    expect_ok(tally_dist_optimizer_finish(o, w));
    cr_assert(le(dbl, distance(w, expected), 0), "%s", how[0][1]);
    tally_dist_optimizer_close(o);
    free(bytes);
    return TALLY_OK;
}

Test(dist_optimizer, resumes_with_its_stored_options)
{
    for (size_t i = 0; i < sizeof resumed / sizeof *resumed; i++)
        expect_ok(tally_launch("sim:ranks=6,node=2", resume_with_stored_options,
                               (void *)resumed[i]));
}

/* zero=plus moves a weight without a gradient, so it has no zero mask. */
static tally_status resume_without_mask(tally_comm *c, void *)
{
    tally_real w[LENGTH], g[LENGTH] = {};
    tally_dist_optimizer *o;
    void *bytes;
    size_t size;

    expect_ok(open_optimizer(&o, c, (options){"exchange", "vote:zero=plus"}, w));
    expect_ok(tally_dist_optimizer_save(o, &bytes, &size));
    tally_dist_optimizer_close(o);
    expect_ok(open_optimizer(&o, c, (options){"exchange", "vote"}, w));
    expect_ok(tally_dist_optimizer_restore(o, bytes, size));
    expect_ok(tally_dist_optimizer_step(o, lr, g, w));
    cr_expect(w[0] < 0);
    expect_ok(tally_dist_optimizer_finish(o, w));
    tally_dist_optimizer_close(o);
    free(bytes);
    return TALLY_OK;
}

Test(dist_optimizer, resumes_with_its_stored_vote_on_zeros)
{
    expect_ok(tally_launch("sim:ranks=3", resume_without_mask, NULL));
}

/* ---- one model ---- */

static tally_status drift_apart(tally_comm *c, void *how)
{
    tally_real w[LENGTH], first[LENGTH], g[LENGTH] = {1};
    tally_dist_optimizer *o;

    expect_ok(open_optimizer(&o, c, how, w));
    expect_ok(take_steps(o, c->rank, 99, w));
    expect_fail(
        tally_dist_optimizer_step(o, c->rank ? lr : 1, g, w), MISMATCH,
        "after step 100 rank 0 holds different weights than rank 1, first in w; "
        "rank 0 has learning rates that sum to 13.375, but rank 1");
    tally_dist_optimizer_close(o);
    for (int steps = 0; steps <= 3; steps += 3) {
        expect_ok(open_optimizer(&o, c, how, w));
        expect_ok(take_steps(o, c->rank, steps, w));
        w[7] += (tally_real)(c->rank == 2);
        expect_fail(tally_dist_optimizer_finish(o, w), MISMATCH,
                    "loaded or changed weights");
        tally_dist_optimizer_close(o);
    }
    expect_ok(open_optimizer(&o, c, how, w));
    expect_ok(take_steps(o, c->rank, 3, w));
    for (size_t i = 0; i < LENGTH; i++)
        w[i] *= (tally_real)(1 + 2e-7 * c->rank);
    expect_ok(tally_dist_optimizer_finish(o, w));
    memcpy(first, w, sizeof w);
    expect_ok(tally_broadcast(c, 0, first, sizeof first));
    cr_assert(le(dbl, distance(w, first), 0));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, different_weights_are_an_error_unless_they_are_rounding)
{
    expect_ok(tally_launch("sim:ranks=3", drift_apart, (options){NULL}));
    expect_ok(tally_launch("sim:ranks=3", drift_apart, (void *)synchronous[0]));
}

static tally_status step_at_own_rates(tally_comm *c, void *how)
{
    tally_real w[LENGTH], g[LENGTH] = {1};
    tally_dist_optimizer *o;

    expect_ok(open_optimizer(&o, c, how, w));
    for (int step = 0; step < 101; step++)
        expect_ok(tally_dist_optimizer_step(o, lr * c->rank, g, w));
    expect_ok(tally_dist_optimizer_finish(o, w));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, local_steps_and_gossip_may_have_different_rates)
{
    for (size_t i = 1; i < sizeof synchronous / sizeof *synchronous; i++)
        expect_ok(
            tally_launch("sim:ranks=3", step_at_own_rates, (void *)synchronous[i]));
}

static tally_status compare_own_weights(tally_comm *c, void *context)
{
    const tally_real w[] = {(tally_real)NAN, 1, (tally_real)(1 + 1e-3 * c->rank), 1};
    tally_dist_optimizer *o;

    (void)context;
    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_add(o, "a", TALLY_BIAS, 1, (size_t[]){1}));
    expect_ok(tally_dist_optimizer_add(o, "b", TALLY_BIAS, 1, (size_t[]){2}));
    expect_ok(tally_dist_optimizer_compare(o, c, w, 1e-2, 5, ""));
    expect_fail(tally_dist_optimizer_compare(
                    o, c, w, 1e-5, 5, c->rank ? "x 1\ny 25\nz 1" : "x 1\ny 2\nz 2"),
                MISMATCH, "first in b; rank 1 has y 25, but rank 0 has y 2");
    if (c->rank)
        expect_ok(tally_dist_optimizer_add(o, "c", TALLY_BIAS, 1, (size_t[]){1}));
    expect_ok(tally_dist_optimizer_compare(o, c, w, 0, 5, ""));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, compares_the_weights_of_a_program)
{
    expect_ok(tally_launch("sim:ranks=2", compare_own_weights, NULL));
}

/* ---- the parameter server ---- */

static tally_status push_uneven_counts(tally_comm *c, void *context)
{
    tally_real w[LENGTH], g[LENGTH], expected[LENGTH];
    tally_dist_optimizer *o;

    (void)context;
    expect_ok(open_optimizer(&o, c, server, w));
    for (size_t i = 0; i < LENGTH; i++) {
        g[i] = (tally_real)i;
        expected[i] = -(tally_real)(5 * c->size * (c->size - 1)) * g[i] / 16;
    }
    for (int step = 0; step < 5 * c->rank; step++)
        expect_ok(tally_dist_optimizer_step(o, lr, g, w));
    w[0]++;
    expect_fail(tally_dist_optimizer_step(o, lr, g, w), MISMATCH,
                "weights were changed");
    expect_ok(tally_dist_optimizer_finish(o, w));
    cr_assert(le(dbl, distance(w, expected), 0)); /* eighths: exact in any order */
    expect_fail(tally_dist_optimizer_step(o, lr, g, w), OPTION, "has finished");
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, the_server_applies_every_update_once)
{
    expect_ok(tally_launch("sim:ranks=3", push_uneven_counts, NULL));
    expect_ok(tally_launch("self", push_uneven_counts, NULL));
}

/* The last rank needs the servers of the others, which wait for it in a collective. */
static tally_status wait_between_steps(tally_comm *c, void *context)
{
    tally_real w[LENGTH];
    tally_dist_optimizer *o;
    int32_t count = 1;

    tally_status status = open_optimizer(&o, c, (options){"strategy", "async"}, w);
    if (!status) status = take_steps(o, c->rank, c->rank == c->size - 1 ? 20 : 1, w);
    if (!status) status = context && c->rank ? TALLY_OK : tally_barrier(c);
    if (!status && !context) {
        expect_ok(take_steps(o, c->rank, 1 + c->rank, w));
        expect_ok(tally_all_reduce(c, &count, 1, TALLY_INT32, TALLY_ADD));
        cr_assert(eq(int, count, c->size));
        cr_assert(lt(dbl, tally_now(c), 1));
    }
    if (!status && !context) status = tally_dist_optimizer_finish(o, w);
    tally_dist_optimizer_close(o);
    return status;
}

Test(dist_optimizer, a_simulated_server_serves_inside_collectives)
{
    expect_ok(tally_launch("sim:ranks=2", wait_between_steps, NULL));
    expect_ok(tally_launch("sim:ranks=4,node=2,seed=3", wait_between_steps, NULL));
}

Test(dist_optimizer, a_simulated_server_does_not_wait_for_ever_in_a_barrier)
{
    expect_fail(tally_launch("sim:ranks=2", wait_between_steps, &(bool){true}),
                DEADLOCK, "which has ended");
}

/* Under a constant gradient, each update of Adam moves a weight by the learning rate. */
static tally_status count_adam_updates(tally_comm *c, void *context)
{
    static const options adam = {"strategy", "async", "optimizer.decay", "0"};
    const double factor = 0.35; /* the recipe's, for 4 updates in a step */
    tally_real w[LENGTH], g[LENGTH], expected[LENGTH];
    void *state = NULL;
    size_t size = 0;

    (void)context;
    for (size_t i = 0; i < LENGTH; i++) {
        g[i] = (tally_real)(i + 1);
        expected[i] = (tally_real)(-factor * lr * (1 + 4 + 9));
    }
    /* New, then from each rank's own state, from that of rank 3, and from a final one. */
    for (int start = 0; start < 4; start++) {
        tally_dist_optimizer *o;

        expect_ok(open_optimizer(&o, c, adam, w));
        if (state) expect_ok(tally_dist_optimizer_restore(o, state, size));
        free(state);
        expect_ok(tally_dist_optimizer_step(o, lr, NULL, w));
        for (int step = 0; step < c->rank; step++)
            expect_ok(tally_dist_optimizer_step(o, c->rank * lr, g, w));
        if (start < 2) expect_ok(tally_dist_optimizer_save(o, &state, &size));
        expect_ok(tally_dist_optimizer_finish(o, w));
        if (start >= 2) expect_ok(tally_dist_optimizer_save(o, &state, &size));
        tally_dist_optimizer_close(o);
        cr_assert(lt(dbl, distance(w, expected), 1e-5), "start %d: %g", start,
                  (double)w[0]);
        if (start == 1) expect_ok(tally_broadcast(c, 3, state, size));
    }
    free(state);
    return TALLY_OK;
}

Test(dist_optimizer, adamw_on_the_server_applies_each_gradient_at_its_own_rate)
{
    expect_ok(tally_launch("sim:ranks=4", count_adam_updates, NULL));
}

static tally_status compare_momentum(tally_comm *c, void *context)
{
    static const options methods[] = {
        {"optimizer", "momentum:beta=0.9"},
        { "optimizer", "momentum:beta=0.9",             "strategy", "async"}
    };
    tally_real w[2][LENGTH], g[LENGTH] = {1};

    (void)context;
    for (int k = 0; k < 2; k++) {
        tally_dist_optimizer *o;

        expect_ok(open_optimizer(&o, c, methods[k], w[k]));
        for (int step = 0; step < 20; step++)
            expect_ok(tally_dist_optimizer_step(o, lr, g, w[k]));
        expect_ok(tally_dist_optimizer_finish(o, w[k]));
        tally_dist_optimizer_close(o);
    }
    /* The sums of the two geometric series are 120.9 lr and 115.4 lr. */
    cr_assert(lt(dbl, distance(w[0], w[1]), 6 * lr));
    return TALLY_OK;
}

Test(dist_optimizer, momentum_on_the_server_moves_as_far_as_with_all_reduce)
{
    expect_ok(tally_launch("sim:ranks=8", compare_momentum, NULL));
}

/* ---- before open ---- */

static void expect_option(tally_dist_optimizer *o, const char *name, const char *start)
{
    const char *value;

    expect_ok(tally_dist_optimizer_get(o, name, &value));
    cr_assert(strncmp(value, start, strlen(start)) == 0, "%s", value);
}

Test(dist_optimizer, async_has_adamw_unless_the_program_places_the_servers)
{
    tally_dist_optimizer *o;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_option(o, "optimizer", "sgd");
    expect_ok(tally_dist_optimizer_set(o, "strategy", "async"));
    expect_option(o, "optimizer", "adamw");
    expect_option(o, "consistency", "lookahead");
    expect_ok(tally_dist_optimizer_set(o, "trainer", "server:servers=all"));
    expect_option(o, "optimizer", "sgd");
    expect_option(o, "consistency", "async");
    tally_dist_optimizer_close(o);
}

Test(dist_optimizer, only_plain_gradients_default_to_sgd)
{
    static const char *const rows[][3] = {
        {"strategy",    "allreduce",  "sgd"           },
        {"strategy",    "powersgd",   "sgd"           },
        {"compression", "sign",       "sgd"           },
        {"mix",         "outer",      "sgd"           },
        {"strategy",    "diloco",     "adamw"         },
        {"strategy",    "sparseloco", "adamw"         },
        {"strategy",    "vote",       "signum"        },
        {"exchange",    "vote",       "signum"        },
        {"aggregate",   "median",     "local_momentum"},
        {"aggregate",   "majority",   "signum"        },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        tally_dist_optimizer *o;

        expect_ok(tally_dist_optimizer_new(&o));
        expect_ok(tally_dist_optimizer_set(o, rows[i][0], rows[i][1]));
        expect_option(o, "optimizer", rows[i][2]);
        tally_dist_optimizer_close(o);
    }
}

static bool has_feedback(const char *exchange, const char *optimizer)
{
    tally_dist_optimizer *o;
    const char *value;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_set(o, "exchange", exchange));
    if (optimizer) expect_ok(tally_dist_optimizer_set(o, "optimizer", optimizer));
    expect_ok(tally_dist_optimizer_get(o, "exchange", &value));
    const char *key = strstr(value, "feedback=");
    const bool has = key && strtod(key + strlen("feedback="), NULL) > 0;

    tally_dist_optimizer_close(o);
    return has;
}

Test(dist_optimizer, a_vote_has_error_feedback_unless_it_is_the_papers)
{
    cr_expect(has_feedback("vote", NULL));
    cr_expect(has_feedback("vote", "adamw"));
    cr_expect(has_feedback("vote", "sgd"));
    cr_expect(not(has_feedback("vote", "signum")));
    cr_expect(not(has_feedback("vote:feedback=0", NULL)));
}

Test(dist_optimizer, gives_the_options_of_a_preset)
{
    tally_dist_optimizer *o;
    const char *value;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_set(o, "strategy", "diloco"));
    expect_ok(tally_dist_optimizer_set(o, "mix.every", "7"));
    expect_ok(tally_dist_optimizer_get(o, "mix", &value));
    cr_assert(strstr(value, "outer:every=7,") && strstr(value, "rate=0.7"), "%s",
              value);
    expect_fail(tally_dist_optimizer_get(o, "colour", &value), OPTION, "no option");
    tally_dist_optimizer_close(o);
}

Test(dist_optimizer, describes_keys_and_capabilities)
{
    tally_dist_optimizer *o;
    char *json;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_set(o, "strategy", "sparseloco"));
    expect_ok(tally_dist_optimizer_set(o, "mix.every", "3"));
    expect_ok(tally_dist_optimizer_describe(o, 0, &json));
    cr_assert(strstr(json, "\"mix.overlap\":\"1\"") &&
                  strstr(json, "\"mix.last\":\"flush\"") &&
                  strstr(json, "\"given\":[\"mix.every\"]") &&
                  strstr(json, "\"local_steps\"") && !strstr(json, "\"exact_mean\""),
              "%s", json);
    free(json);
    tally_dist_optimizer_close(o);
}

Test(dist_optimizer, derives_the_density_of_a_short_run_and_sets_nothing)
{
    tally_dist_optimizer *o;
    const char *value;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_set(o, "strategy", "sparseloco"));
    expect_ok(tally_dist_optimizer_derive(o, 90, "compression", &value));
    cr_assert(strstr(value, "k=0.05") != NULL, "%s", value);
    expect_ok(tally_dist_optimizer_get(o, "compression", &value));
    cr_assert(strstr(value, "k=0.0144") != NULL, "%s", value);
    tally_dist_optimizer_close(o);
}

static tally_status merge_twice(tally_comm *c, void *context)
{
    tally_real w[LENGTH] = {0}, g[LENGTH] = {(tally_real)(2 * c->rank)};
    tally_real common[LENGTH];
    tally_dist_optimizer *o;

    (void)context;
    expect_ok(tally_dist_optimizer_new(&o));
    expect_fail(tally_dist_optimizer_common(o, common), UNSUPPORTED, "common weights");
    expect_ok(tally_dist_optimizer_set(o, "strategy", "diloco"));
    expect_ok(tally_dist_optimizer_set(o, "optimizer", "sgd"));
    expect_ok(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 1, &length));
    expect_ok(tally_dist_optimizer_open(o, c, w));
    for (int merges = 1; merges <= 2; merges++) {
        expect_ok(tally_dist_optimizer_step(o, 1, g, w));
        cr_assert(lround((double)w[0]) == 1 - merges - 2 * c->rank);
        expect_ok(tally_dist_optimizer_common(o, common));
        cr_assert(lround((double)common[0]) == 1 - merges);
        expect_ok(tally_dist_optimizer_merge(o, w));
        cr_assert(fabs((double)w[0] + merges) < 1e-6);
    }
    expect_ok(tally_dist_optimizer_finish(o, w));
    cr_assert(fabs((double)w[0] + 2) < 1e-6);
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, training_continues_after_a_merge)
{
    expect_ok(tally_launch("sim:ranks=2", merge_twice, NULL));
}

static tally_status apply_own_updates(tally_comm *c, void *context)
{
    tally_real w[LENGTH], expected[LENGTH], g[LENGTH];
    tally_dist_optimizer *o;

    expect_ok(train(c, context, 14, expected));
    expect_ok(open_optimizer(&o, c, context, w));
    for (int step = 1; step <= 14; step++) {
        cr_assert(tally_dist_optimizer_is_local(o) == (step % 4 != 0));
        if (step % 4 == 0) {
            expect_fail(tally_dist_optimizer_step(o, lr, NULL, NULL), OPTION, "needs");
            expect_ok(take_steps(o, c->rank, 1, w));
            continue;
        }
        differentiate(c->rank, w, lr, g);
        for (size_t i = 0; i < LENGTH; i++)
            w[i] -= g[i];
        expect_fail(tally_dist_optimizer_step(o, lr, g, NULL), OPTION, "needs");
        expect_ok(tally_dist_optimizer_step(o, lr, NULL, NULL));
    }
    expect_ok(tally_dist_optimizer_finish(o, w));
    for (size_t i = 0; i < LENGTH; i++)
        cr_assert(fabs((double)(w[i] - expected[i])) < 1e-6);
    tally_dist_optimizer_close(o);

    expect_ok(open_optimizer(&o, c, context, w));
    if (c->rank == 1) w[LENGTH - 1] = (tally_real)NAN;
    expect_ok(tally_dist_optimizer_step(o, lr, NULL, NULL));
    expect_fail(tally_dist_optimizer_finish(o, w), DIVERGED, "rank 1");
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

static tally_status diverge_before_a_local_step(tally_comm *c, void *context)
{
    tally_real w[LENGTH], g[LENGTH] = {c->rank == 1 ? (tally_real)NAN : 0};
    tally_dist_optimizer *o;

    expect_ok(open_optimizer(&o, c, context, w));
    expect_ok(tally_dist_optimizer_step(o, lr, g, w));
    expect_fail(tally_dist_optimizer_step(o, lr, NULL, NULL), DIVERGED, "rank 1");
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, a_logged_step_may_be_local)
{
    options logged = {"mix", "outer:every=4", "log_every", "2"};

    expect_ok(tally_launch("sim:ranks=2", apply_own_updates, logged));
    expect_ok(tally_launch("sim:ranks=2", diverge_before_a_local_step, logged));
}

Test(dist_optimizer, a_program_may_apply_local_updates_itself)
{
    options now = {"mix", "outer:every=4"}, late = {"mix", "outer:every=4,delay=1"};

    expect_ok(tally_launch("sim:ranks=2", apply_own_updates, now));
    expect_ok(tally_launch("sim:ranks=2", apply_own_updates, late));
}

static tally_status recommend(tally_comm *c, void *context)
{
    tally_dist_optimizer *o;
    const char *flags, *reason;

    (void)context;
    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 1, &length));
    expect_fail(tally_dist_optimizer_recommend(o, c, 0, 100, &flags, &reason), OPTION,
                "must be positive");
    expect_ok(tally_dist_optimizer_recommend(o, c, 1000 * (1 + tally_comm_rank(c)), 100,
                                             &flags, &reason));
    cr_assert(strcmp(flags, "--strategy allreduce") == 0 && *reason, "%s", flags);
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, recommends_all_reduce_for_slow_and_unequal_steps)
{
    expect_ok(tally_launch("sim:ranks=2", recommend, NULL));
}

/* The methods that take no time on each of two ranks; the others take an hour. */
typedef struct cheap_methods {
    char of_rank[2][16];
    const char *chosen; /* NULL: plain all-reduce */
} cheap_methods;

static double time_method(void *cheap, const char *flags)
{
    return strcmp(flags, "--strategy allreduce") == 0 || strstr(flags, cheap) ? 0
                                                                              : 3600;
}

static tally_status recommend_with_costs(tally_comm *c, void *context)
{
    static const size_t shape[] = {2000, 2000};
    cheap_methods *cheap = context;
    tally_dist_optimizer *o;
    const char *flags, *reason;

    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 2, shape));
    tally_dist_optimizer_costs(o, 1e-5, 1e-3, time_method,
                               cheap->of_rank[tally_comm_rank(c)]);
    expect_ok(tally_dist_optimizer_recommend(o, c, 0.01, 1000, &flags, &reason));
    cr_assert(cheap->chosen ? strstr(flags, cheap->chosen) != NULL
                            : strcmp(flags, "--strategy allreduce") == 0,
              "%s", flags);
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, recommends_what_is_cheap_on_every_rank)
{
    cheap_methods cases[] = {
        {{"powersgd", "powersgd"},     "powersgd"  },
        {{"sparseloco", "sparseloco"}, "sparseloco"},
        {{"bf16", "bf16"},             "bf16"      },
        {{"vote", "vote"},             "vote"      },
        {{"powersgd", "bf16"},         NULL        },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_ok(tally_launch("sim:ranks=2,node=1,beta=8e-8", recommend_with_costs,
                               &cases[i]));
}

/* ---- errors ---- */

static tally_status misuse(tally_comm *c, void *context)
{
    tally_real w[LENGTH], g[LENGTH] = {(tally_real)NAN};
    tally_dist_optimizer *o;

    (void)context;
    expect_fail(train(c, (options){"epochs", "3"}, 1, w), OPTION, "cannot set epochs");
    expect_fail(train(c, (options){"strategy", "auto"}, 1, w), UNSUPPORTED,
                "name a strategy");
    expect_fail(
        train(c, (options){"strategy", "pdadmm"}, 1, w), UNSUPPORTED,
        "use no gradient, so a program with its own gradient needs strategy allreduce");
    expect_fail(train(c, (options){"trainer", "server:servers=1,computes=true"}, 1, w),
                OPTION, "servers=all");
    expect_fail(train(c, (options){"strategy", "async", "consistency", "bsp"}, 1, w),
                OPTION, "plain sgd");
    expect_fail(train(c, (options){"optimizer", "lbfgs"}, 1, w), UNSUPPORTED,
                "several times");
    expect_fail(train(c, synchronous[1], 1 + c->rank, w), MISMATCH, "rank 1 took 2");
    expect_ok(open_optimizer(&o, c, (options){NULL}, w));
    expect_fail(tally_dist_optimizer_set(o, "seed", "1"), OPTION, "opened already");
    expect_fail(tally_dist_optimizer_step(o, -1, g, w), OPTION, "learning rate");
    cr_assert(eq(int, tally_dist_optimizer_step(o, lr, g, w), TALLY_DIVERGED));
    cr_assert(eq(int, tally_dist_optimizer_finish(o, w), TALLY_DIVERGED));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

static tally_status diverge_late(tally_comm *c, void *context)
{
    tally_real w[LENGTH], before[LENGTH], g[LENGTH] = {0};
    tally_dist_optimizer *o;

    expect_ok(open_optimizer(&o, c, context, w));
    expect_ok(take_steps(o, c->rank, 3, w));
    memcpy(before, w, sizeof w);
    if (c->rank == 1) g[LENGTH - 1] = (tally_real)INFINITY;
    expect_fail(tally_dist_optimizer_step(o, lr, g, w), DIVERGED, "rank 1");
    for (size_t i = 0; i < LENGTH; i++)
        cr_assert(fabs((double)(w[i] - before[i])) <= 0);
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

Test(dist_optimizer, a_step_that_diverges_leaves_the_weights)
{
    options adamw = {"optimizer", "adamw"}, rounds = {"mix", "outer:every=4"};

    expect_ok(tally_launch("sim:ranks=2", diverge_late, adamw));
    expect_ok(tally_launch("sim:ranks=2", diverge_late, rounds));
}

Test(dist_optimizer, reports_misuse)
{
    expect_ok(tally_launch("sim:ranks=2", misuse, NULL));
}
