/* golden.c — the vote and compressed replies at a program's defaults, against
 * tests/golden/generate/exchanges.py. */

#include "support/golden.h"

#include "tally/sync.h"

#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { MAX_LENGTH = 1400 };

typedef struct trial {
    const char *option, *value, *memory;
    size_t length, steps;
    double phase;
    /* Of the results: the last, and their sums times the learning rate and the step. */
    double last[MAX_LENGTH], by_rate[MAX_LENGTH], by_step[MAX_LENGTH];
} trial;

static double gradient(const trial *t, size_t rank, size_t step, size_t i)
{
    const size_t angle =
        (i * i + 7 * rank * (i + 1) + 13 * step * (i + rank + 1)) % 10007;

    return (sin((double)angle + t->phase) + 0.3 * cos((double)i)) *
           (1 + (double)i / 100) / (1 + (double)step / 10) *
           ((i + 31 * rank + 17 * step) % 211 == 0 ? 90 : 1) * (step == 20 ? 200 : 1);
}

static tally_status take_steps(tally_comm *c, void *context)
{
    trial *t = context;
    tally_sync *s;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, t->option, t->value));
    if (t->memory) TALLY_TRY(tally_sync_set(s, "exchange.memory", t->memory));
    TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 1, &t->length));
    TALLY_TRY(tally_sync_open(s, c));
    for (size_t step = 0; step < t->steps; step++) {
        const double rate = 1 / (1 + (double)step);
        tally_real *g;

        TALLY_TRY(tally_sync_begin(s, rate, &g));
        for (size_t i = 0; i < t->length; i++)
            g[i] = (tally_real)gradient(t, (size_t)c->rank, step, i);
        TALLY_TRY(tally_sync_finish(s, &g));
        for (size_t i = 0; c->rank == 0 && i < t->length; i++) {
            t->last[i] = (double)g[i];
            t->by_rate[i] += rate * t->last[i];
            t->by_step[i] += (1 + (double)step) * t->last[i];
        }
    }
    TALLY_TRY(tally_sync_end(s));
    tally_sync_close(s);
    return TALLY_OK;
}

static bool is_near(double got, double expected)
{
    return fabs(got - expected) < 1e-3 + 1e-5 * fabs(expected);
}

/* result: one of the arrays of t.  A random one may also have the value `upper`. */
static void check(const char *name, trial *t, const double *result)
{
    json_t *reference = golden_open(name);
    const json_t *other = golden_at(reference, "upper");
    double *x = golden_numbers(golden_at(reference, "x"), &t->length),
           *upper = other ? golden_numbers(other, &t->length) : NULL;
    char comm[48];

    cr_assert(t->length <= MAX_LENGTH);
    t->steps = (size_t)golden_number(reference, "hyper.steps", 0);
    t->phase = golden_number(reference, "hyper.phase", 0);
    snprintf(comm, sizeof comm, "sim:ranks=%g,node=%g",
             golden_number(reference, "hyper.ranks", 0),
             golden_number(reference, "hyper.node", 0));
    expect_ok(tally_launch(comm, take_steps, t));
    for (size_t i = 0; i < t->length; i++)
        cr_assert(is_near(result[i], x[i]) || (upper && is_near(result[i], upper[i])),
                  "%s: value %zu is %g, expected %g", name, i, result[i], x[i]);
    free(upper);
    free(x);
    json_decref(reference);
}

static void check_vote(const char *name)
{
    trial t = {"exchange", "vote:feedback=0.8,input=momentum,tie=coin"};

    check(name, &t, t.by_step);
}

Test(exchange_golden, vote_with_error_feedback)
{
    check_vote("vote_feedback.nine_hosts");
    check_vote("vote_feedback.unequal_hosts");
}

Test(exchange_golden, scaled_signs_return_as_scaled_signs)
{
    trial t = {"compression", "sign"};

    check("replies.sign", &t, t.by_rate);
}

Test(exchange_golden, top_k_returns_in_four_bits)
{
    trial t = {"compression", "topk"};

    check("replies.top_k", &t, t.last);
}

Test(exchange_golden, sparse_top_k_returns_ten_times_as_many_values)
{
    trial t = {"compression", "topk:k=0.005"};

    check("replies.sparse_top_k", &t, t.by_rate);
}

Test(exchange_golden, dgc_on_shards)
{
    trial t = {"compression", "topk:k=0.005", "dgc"};

    check("replies.dgc", &t, t.by_rate);
}

Test(exchange_golden, replies_without_error_feedback_are_unbiased)
{
    trial t = {"compression", "sign", "none"};

    check("replies.sign_without_feedback", &t, t.last);
}
