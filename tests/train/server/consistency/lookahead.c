#include "data/source.h"
#include "support/errand.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

enum { STEPS = 12 };

/* A lone worker with two batches in flight has a staleness of 1 from its third push on.  The reply
 * to push t is the place of gradient t + 2.  The tolerance is float's rounding over 12 updates. */
Test(lookahead, replies_follow_the_equations)
{
    errand e = {
        .rows = 40,
        .settings =
            "trainer=server:computes=false,in_flight=2 consistency=lookahead:lead=3 rule=momentum rate=0.05 batch=4 steps=12"};
    double w[ERRAND_LENGTH], m[ERRAND_LENGTH] = {0}, g[ERRAND_LENGTH];

    expect_ok(errand_run(&e, "sim:ranks=2"));
    const errand_call *call = e.rank[1].call;

    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        w[i] = (double)call[0].at[i];
    for (int t = 0; t < STEPS; t++) {
        const double ahead = t < 2 ? 0 : 1 + 3.0 * (t - 1) / (t + 1);

        errand_gradient(call[t].at, call[t].rows, 4, 0.25, g);
        for (size_t i = 0; i < ERRAND_LENGTH; i++) {
            m[i] = 0.9 * m[i] + g[i];
            w[i] -= 0.05 * m[i];
            if (t + 2 < STEPS)
                cr_assert(fabs((double)call[t + 2].at[i] -
                               (w[i] - ahead * 0.05 * m[i])) < 1e-5,
                          "push %d", t);
        }
    }
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(fabs((double)e.rank[0].w[i] - w[i]) < 1e-5);
    errand_close(&e);
}

enum { PUSHES = 2 * STEPS };

/* No two of the gradients end at the same time. */
static double unequal_speeds(int rank, uint64_t call)
{
    (void)call;
    return rank == 1 ? 0.010 : 0.047;
}

/* The server of the equations, with momentum 0.9, a learning rate of 0.05 and a lead of 0.5. */
typedef struct reference {
    int buffer; /* K */
    double horizon;
    int pushes, updates, staleness_sum;
    double w[ERRAND_LENGTH], m[ERRAND_LENGTH], sum[ERRAND_LENGTH];
} reference;

typedef struct worker {
    int ticket, version;
    double arrival;
    tally_real at[ERRAND_LENGTH];
} worker;

/* Takes the worker's gradient, and replies. */
static void push(reference *r, const tally_sampler *sampler, worker *p)
{
    const int tau = r->updates - p->version;
    const bool updates = ++r->pushes % r->buffer == 0;
    const double mean = (double)(r->staleness_sum + tau) / r->pushes;
    const double ahead = fmin(tau, r->horizon) + 0.5 * fmin(mean, r->horizon);
    const double weight = tau > r->horizon ? r->horizon / tau : 1;
    uint64_t rows[4];
    double g[ERRAND_LENGTH];

    tally_sampler_train(sampler, p->ticket / 2, p->ticket % 2, rows);
    errand_gradient(p->at, rows, 4, 0.25, g);
    for (size_t i = 0; i < ERRAND_LENGTH; i++) {
        r->sum[i] += weight * g[i] / r->buffer;
        if (updates) {
            r->m[i] = 0.9 * r->m[i] + r->sum[i];
            r->w[i] -= 0.05 * r->m[i];
            r->sum[i] = 0;
        }
        p->at[i] = (tally_real)(r->w[i] - ahead * 0.05 * r->m[i]);
    }
    r->staleness_sum += tau;
    r->updates += updates;
    p->version = r->updates;
}

/* Messages take no time, so the order of arrival follows from the speeds.  Each reply brings the next
 * ticket.  A rank's record keeps its last gradient of a step, which has two tickets. */
static void expect_equations(int buffer, double horizon)
{
    char settings[160];
    errand e = {.rows = 40, .settings = settings, .delay = unequal_speeds};
    reference r = {.buffer = buffer, .horizon = horizon};
    worker workers[2];
    tally_source source = {.train_count = e.rows};
    tally_sampler sampler;

    snprintf(settings, sizeof settings,
             "trainer=server:computes=false consistency=lookahead:pushes=%d,lead=0.5,"
             "horizon=%g rule=momentum rate=0.05 batch=4 steps=%d",
             buffer, horizon, STEPS);
    expect_ok(errand_run(&e, "sim:ranks=3,alpha=0,beta=0"));
    expect_ok(tally_sampler_open(&sampler, &source, 1, 0, 4, 2));
    for (int k = 0; k < 2; k++) {
        workers[k] = (worker){.ticket = k, .arrival = unequal_speeds(1 + k, 0)};
        for (size_t i = 0; i < ERRAND_LENGTH; i++)
            r.w[i] = workers[k].at[i] = e.rank[1].call[0].at[i];
    }
    for (int ticket = 2; r.pushes < PUSHES; ticket++) {
        const int k = workers[1].arrival < workers[0].arrival;
        worker *p = &workers[k];

        push(&r, &sampler, p);
        p->ticket = ticket;
        p->arrival += ticket < PUSHES ? unequal_speeds(1 + k, 0) : (double)INFINITY;
        if (ticket >= PUSHES || (k == 0 && ticket % 2 == 0)) continue;
        for (size_t i = 0; i < ERRAND_LENGTH; i++)
            cr_assert(fabs(e.rank[1 + k].call[ticket / 2].at[i] - p->at[i]) < 1e-5,
                      "%s: ticket %d", settings, ticket);
    }
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(fabs(e.rank[0].w[i] - r.w[i]) < 1e-5, "%s", settings);
    errand_close(&e);
}

/* With K = 1, the fast worker's staleness is 0 or 1, and the slow one's 4 or 5. */
Test(lookahead, unequal_workers_follow_the_equations)
{
    expect_equations(1, 8);
    expect_equations(1, 2.5);
    expect_equations(2, 1.5);
}

Test(lookahead, buffered_pushes_are_a_larger_batch)
{
    errand buffered = {
        .rows = 40,
        .settings =
            "trainer=server consistency=lookahead:pushes=2 rule=momentum rate=0.05 batch=4 steps=10"};
    errand whole = {.rows = 40, .settings = "rule=momentum rate=0.05 batch=8 steps=5"};

    expect_ok(errand_run(&buffered, "sim:ranks=1"));
    expect_ok(errand_run(&whole, "sim:ranks=1"));
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(fabs((double)(buffered.rank[0].w[i] - whole.rank[0].w[i])) < 1e-5);
    errand_close(&buffered);
    errand_close(&whole);
}
