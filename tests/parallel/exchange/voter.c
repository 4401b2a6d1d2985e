/* voter.c — the vote with one voter per host, and with error feedback. */

#include "tally/dist_optimizer.h"

#include "kernels/random/random.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/exchange.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 6, BUCKET = 384, LENGTH = BUCKETS * BUCKET - 11, MAX_RANKS = 4 };

typedef struct trial {
    const char *spec;
    tally_real (*value)(int rank, uint64_t step, size_t i);
    uint64_t steps;
    int joined,
        ranks; /* a rank adds the values of `joined` out of so many ranks; 0: its own */
    double totals[LENGTH], mean; /* of the verdicts */
    double gain;
    uint64_t bytes, bytes_away;
    tally_network network;
} trial;

static void fill(const trial *t, int rank, uint64_t step, tally_real *v)
{
    for (size_t i = 0; i < LENGTH; i++) {
        v[i] = t->joined ? 0 : t->value(rank, step, i);
        for (int r = rank * t->joined; r < (rank + 1) * t->joined && r < t->ranks; r++)
            v[i] += t->value(r, step, i);
    }
}

static tally_status take_steps(tally_comm *c, void *context)
{
    trial *t = context;
    tally_layout layout = {0};
    tally_span plan[BUCKETS];
    tally_exchange x = {0};
    tally_real v[LENGTH];

    for (size_t k = 0; k < BUCKETS; k++)
        plan[k] = (tally_span){k * BUCKET, k + 1 < BUCKETS ? BUCKET : LENGTH % BUCKET};
    TALLY_TRY(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    TALLY_TRY(tally_exchange_open(&x, t->spec, c, &layout, plan, BUCKETS, 1));
    for (uint64_t step = 0; step < t->steps; step++) {
        fill(t, c->rank, step, v);
        TALLY_TRY(tally_exchange_all(&x, step, v));
        for (size_t i = 0; c->rank == c->size - 1 && i < LENGTH; i++) {
            t->totals[i] += (double)v[i];
            t->mean += (double)v[i] / (double)(LENGTH * t->steps);
        }
    }
    const tally_traffic sent = c->traffic[TALLY_EXCHANGE];
    const bool is_billed = tally_exchange_wire(&x, 0) * t->steps == sent.bytes_sent;

    t->bytes += sent.bytes_sent;
    t->bytes_away += sent.sent_away;
    t->gain = tally_vote_gain(&x);
    t->network = tally_network_of(c);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return is_billed ? TALLY_OK : TALLY_FAIL(MISMATCH, "the ledger has other bytes");
}

static trial run(const char *comm, trial t)
{
    expect_ok(tally_launch(comm, take_steps, &t));
    return t;
}

/* Integers from -10 to 10, whose sums are exact and sometimes zero. */
static tally_real noise(int rank, uint64_t step, size_t i)
{
    return (tally_real)(tally_random((uint64_t)rank, TALLY_FOR_TIE, step, i) % 21) - 10;
}

/* ---- hosts ---- */

static void expect_one_vote_per_host(const char *spec, int ranks, int width,
                                     const char *link)
{
    char comm[96];

    snprintf(comm, sizeof comm, "sim:ranks=%d,node=%d,%s", ranks, width, link);
    const trial hosts = run(comm, (trial){spec, noise, 3});

    snprintf(comm, sizeof comm, "sim:ranks=%d", (ranks + width - 1) / width);
    const trial sums = run(comm, (trial){spec, noise, 3, width, ranks});

    for (size_t i = 0; i < LENGTH; i++)
        cr_assert(hosts.totals[i] == sums.totals[i], "%s on %d ranks: %zu", spec, ranks,
                  i);
}

Test(voter, a_host_votes_as_one_rank_with_its_sum)
{
    static const char *const specs[] = {
        "vote:levels=2",
        "vote:levels=2,zero=minus,form=all,tie=previous",
        "vote:levels=2,zero=skip,tie=zero,form=sharded",
        "vote:levels=2,zero=skip,form=all",
        "vote:levels=2,form=server",
        "vote:levels=2,zero=skip,tie=zero,form=server"};

    for (size_t k = 0; k < sizeof specs / sizeof *specs; k++) {
        expect_one_vote_per_host(specs[k], 5, 4, "alpha=0.02");
        expect_one_vote_per_host(specs[k], 11, 3, "rendezvous=true");
        expect_one_vote_per_host(specs[k], 16, 8, "seed=3");
    }
    expect_one_vote_per_host("vote:levels=2,feedback=2", 12, 3, "seed=1");
    expect_one_vote_per_host("vote:levels=2,zero=skip,feedback=2", 54, 2, "gap=50e-6");
}

static void expect_bytes_of_one_rank(const char *spec)
{
    const trial job = {spec, noise, 1};
    const trial one = run("sim:ranks=3", job), two = run("sim:ranks=6,node=2", job);
    exchange_cost cost;

    cr_assert(two.bytes_away == one.bytes_away);
    expect_ok(exchange_cost_of(
        job.spec, &(exchange_job){&two.network, "fp32", "mean", BUCKET, BUCKETS},
        &cost));
    cr_assert(fabs(6 * cost.transfer.bytes / (double)two.bytes - 1) <
              0.01); /* the last word is short */
    cr_assert(fabs(6 * (cost.transfer.bytes - cost.transfer.local) -
                   (double)two.bytes_away) < 1);
}

Test(voter, a_host_sends_the_bytes_of_one_rank_as_predicted)
{
    expect_bytes_of_one_rank("vote:form=sharded,feedback=2,levels=2");
    expect_bytes_of_one_rank("vote:form=server,feedback=2,levels=2");
}

static tally_real four_against_one(int rank, uint64_t step, size_t i)
{
    return noise(rank, step, i) + (rank < 4 ? (tally_real)0.5 : -2);
}

static tally_real only_the_fifth(int rank, uint64_t step, size_t i)
{
    return noise(rank, step, i) + (tally_real)(rank < 4 ? 0 : -2);
}

Test(voter, unequal_hosts_count_by_their_ranks_and_none_decides_alone)
{
    const char *spec = "vote:feedback=2,levels=2", *comm = "sim:ranks=5,node=4";
    const double alone = run(comm, (trial){spec, only_the_fifth, 200}).mean;
    const double balanced = run(comm, (trial){spec, four_against_one, 200}).mean;

    cr_assert(alone < -0.03 && fabs(balanced) < -0.15 * alone, "%g and %g", alone,
              balanced);
}

/* ---- error feedback ---- */

/* The median is 1, and the mean -1. */
static tally_real rare_and_large(int rank, uint64_t step, size_t i)
{
    return noise(rank, step, i) == 0 ? -41 : 1;
}

Test(voter, error_feedback_follows_the_mean_and_plain_signs_the_median)
{
    cr_assert(run("sim:ranks=9", (trial){"vote", rare_and_large, 60}).mean > 0.99);
    cr_assert(
        run("sim:ranks=9", (trial){"vote:feedback=1.4", rare_and_large, 60}).mean <
        -0.1);
}

/* Gaussian noise of variance 1 around 0.1, to a good approximation. */
static tally_real weak_signal(int rank, uint64_t step, size_t i)
{
    return (noise(rank, step, i) + noise(rank + 100, step, i) +
            noise(rank + 200, step, i)) /
               (tally_real)10.5 +
           (tally_real)0.1;
}

Test(voter, the_gain_turns_the_verdicts_into_the_mean_gradient)
{
    static const char *const comms[] = {"sim:ranks=2", "sim:ranks=3", "sim:ranks=8",
                                        "sim:ranks=8,node=2"};

    for (size_t k = 0; k < sizeof comms / sizeof *comms; k++) {
        const trial t =
            run(comms[k], (trial){"vote:feedback=1.25,input=gradient,tie=auto,levels=2",
                                  weak_signal, 300});

        cr_expect(fabs(0.8 * t.gain * t.mean / 0.1 - 1) < 0.15, "%s: %g", comms[k],
                  t.gain * t.mean);
    }
}

static tally_real quarter(int, uint64_t, size_t)
{
    return (tally_real)0.25;
}

Test(voter, votes_on_updates_have_a_fixed_size)
{
    const trial t =
        run("sim:ranks=3", (trial){"vote:feedback=1,input=update", quarter, 200});

    cr_assert(fabs(t.mean - 0.25) < 0.011, "%g", t.mean);
}

static tally_real opposed(int rank, uint64_t, size_t)
{
    return rank % 2 ? 1 : -1;
}

Test(voter, only_a_few_voters_get_a_second_bit_for_their_ties)
{
    for (int ranks = 2; ranks <= 10; ranks++) {
        const bool is_zero = ranks % 2 == 0 && ranks <= 8;
        char comm[32];

        snprintf(comm, sizeof comm, "sim:ranks=%d", ranks);
        const trial chosen =
                        run(comm, (trial){"vote:form=sharded,tie=auto", opposed, 1}),
                    coin = run(comm, (trial){"vote:form=sharded", opposed, 1});

        cr_expect(2 * chosen.bytes == (is_zero ? 3 : 2) * coin.bytes, "%d", ranks);
        for (size_t i = 0; i < LENGTH; i++)
            cr_assert(chosen.totals[i] == (is_zero ? 0 : coin.totals[i]), "%d", ranks);
    }
}

static tally_real half_unused(int rank, uint64_t step, size_t i)
{
    return i % 2 ? noise(rank, step, i) : 0;
}

Test(voter, a_weight_without_gradient_does_not_drift)
{
    const trial t =
        run("sim:ranks=8,node=2", (trial){"vote:feedback=2,levels=2", half_unused, 20});

    for (size_t i = 0; i < LENGTH; i += 2)
        cr_assert(t.totals[i] == 0);
}

/* ---- programs ---- */

/* Steps [step, end) of strategy vote, from the state of the launch before. */
typedef struct program {
    const char *optimizer;
    uint64_t step, end;
    tally_real w[MAX_RANKS][LENGTH];
    void *state[MAX_RANKS];
    size_t bytes[MAX_RANKS];
} program;

static tally_status optimize(tally_comm *c, void *context)
{
    program *p = context;
    tally_dist_optimizer *o;
    tally_real g[LENGTH], *w = p->w[c->rank];

    TALLY_TRY(tally_dist_optimizer_new(&o));
    TALLY_TRY(tally_dist_optimizer_set(o, "strategy", "vote"));
    if (p->optimizer) TALLY_TRY(tally_dist_optimizer_set(o, "optimizer", p->optimizer));
    TALLY_TRY(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    TALLY_TRY(tally_dist_optimizer_open(o, c, w));
    if (p->step) {
        TALLY_TRY(
            tally_dist_optimizer_restore(o, p->state[c->rank], p->bytes[c->rank]));
        free(p->state[c->rank]);
    }
    for (uint64_t step = p->step; step < p->end; step++) {
        fill(&(trial){.value = noise}, c->rank, step, g);
        TALLY_TRY(tally_dist_optimizer_step(o, 1, g, w));
    }
    if (!p->step)
        TALLY_TRY(tally_dist_optimizer_save(o, &p->state[c->rank], &p->bytes[c->rank]));
    TALLY_TRY(tally_dist_optimizer_finish(o, w));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

/* A checksum of ten steps.  Those after `stop` do not name an optimizer. */
static double train(const char *optimizer, uint64_t stop)
{
    program p = {optimizer, .end = stop};
    double sum = 0;

    expect_ok(tally_launch("sim:ranks=4,node=2", optimize, &p));
    p.optimizer = NULL;
    p.step = stop;
    p.end = 10;
    expect_ok(tally_launch("sim:ranks=4,node=2", optimize, &p));
    for (size_t i = 0; i < LENGTH; i++)
        sum += (double)(i * i) * (double)p.w[0][i];
    return sum;
}

Test(voter, a_program_continues_the_method_of_its_state_exactly)
{
    cr_assert(train(NULL, 5) == train(NULL, 10));
    cr_assert(train("signum", 5) == train("signum", 10));
    cr_assert(train(NULL, 10) != train("signum", 10));
}
