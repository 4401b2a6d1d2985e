#include "comm/collective/butterfly/merge.h"

#include "comm/comm.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

typedef struct range {
    uint64_t first, end;
    uint64_t tree; /* depends on the order of all merges */
} range;

typedef struct outcome {
    uint64_t tree, max_bytes;
    double seconds;
    tally_transfer predicted;
} outcome;

static void join(void *left, const void *right)
{
    range *a = left;
    const range *b = right;

    if (a->end != b->first) cr_fatal("the ranks are out of order");
    *a = (range){a->first, b->end, 31 * a->tree + 1009 * b->tree};
}

static tally_status merge_twice(tally_comm *c, void *context)
{
    const uint64_t rank = (uint64_t)c->rank;
    const tally_network net = tally_network_of(c);
    outcome *o = context;
    tally_merge m;
    range all;

    expect_ok(tally_merge_open(&m, c, TALLY_USER, 0, sizeof all, join));
    for (uint64_t i = 0; i < 2; i++) {
        expect_ok(tally_merge_start(&m, &(range){rank + i, rank + i + 1, rank + 1}));
        expect_ok(tally_merge_wait(&m, &all));
        if (!o->tree) o->tree = all.tree;
        cr_assert(all.first == i && all.end == (uint64_t)c->size + i &&
                  all.tree == o->tree);
    }
    tally_merge_close(&m);
    const uint64_t bytes = c->traffic[TALLY_USER].bytes_sent / 2;

    if (bytes > o->max_bytes) o->max_bytes = bytes;
    o->seconds = fmax(o->seconds, tally_now(c) / 2);
    o->predicted = tally_merge_cost(&net, sizeof all);
    return TALLY_OK;
}

static outcome merge_on(int ranks, const char *link)
{
    outcome o = {0};
    char spec[80];

    snprintf(spec, sizeof spec, "sim:ranks=%d,%s", ranks, link);
    expect_ok(tally_launch(spec, merge_twice, &o));
    return o;
}

Test(merge, takes_each_rank_once_in_an_order_that_no_link_changes)
{
    for (int ranks = 1; ranks < 45; ranks += 1 + ranks / 12 * 3) {
        const outcome one_hop = merge_on(ranks, "alpha=1");

        cr_assert(lt(dbl, one_hop.seconds, 1.01));
        cr_assert(eq(u64, merge_on(ranks, "alpha=1,gap=1").tree, one_hop.tree));
        cr_assert(eq(u64, merge_on(ranks, "alpha=1,gap=0.2").tree, one_hop.tree));
    }
}

Test(merge, no_placement_of_the_ranks_changes_that_order)
{
    for (int ranks = 3; ranks < 40; ranks += 4) {
        const uint64_t tree = merge_on(ranks, "alpha=1").tree;

        for (int node = 2; node < ranks; node += 3) {
            char link[40];

            snprintf(link, sizeof link, "alpha=1,gap=0.2,node=%d", node);
            cr_assert(eq(u64, merge_on(ranks, link).tree, tree));
        }
    }
}

typedef struct sums {
    bool by_hosts;
    uint64_t between_hosts; /* messages of all ranks, in one sum */
} sums;

typedef struct told {
    const tally_comm *comm;
    uint64_t bytes, between_hosts;
} told;

static void count_message(void *context, int to, tally_span about, uint64_t bytes)
{
    told *t = context;

    (void)about;
    t->bytes += bytes;
    t->between_hosts += tally_comm_link(t->comm, to) == TALLY_AWAY;
}

static tally_status sum_three_lengths(tally_comm *c, void *context)
{
    enum { MAX_COUNT = 300 };

    const size_t counts[] = {MAX_COUNT, 1, 40};
    sums *s = context;
    tally_merge m;
    told t;

    expect_ok(tally_merge_open_sum(&m, c, TALLY_USER, 0, MAX_COUNT, s->by_hosts));
    for (size_t k = 0; k < 3; k++) {
        const uint64_t before = c->traffic[TALLY_USER].bytes_sent;
        double v[MAX_COUNT];

        for (size_t i = 0; i < counts[k]; i++)
            v[i] = (double)(i + 1) * (c->rank + 1);
        expect_ok(tally_merge_sum(&m, v, counts[k]));
        for (size_t i = 0; i < counts[k]; i++)
            cr_assert(eq(dbl, v[i], (double)(i + 1) * c->size * (c->size + 1) / 2));
        t = (told){c};
        tally_merge_tell(&m, count_message, &t);
        cr_assert(eq(u64, t.bytes, c->traffic[TALLY_USER].bytes_sent - before));
    }
    s->between_hosts += t.between_hosts;
    tally_merge_close(&m);
    return TALLY_OK;
}

static uint64_t messages_between(int ranks, int node, bool by_hosts)
{
    sums s = {by_hosts};
    char spec[80];

    snprintf(spec, sizeof spec, "sim:ranks=%d,node=%d,rendezvous=true", ranks, node);
    expect_ok(tally_launch(spec, sum_three_lengths, &s));
    return s.between_hosts;
}

Test(merge, a_host_sends_the_sums_of_one_rank)
{
    cr_assert(eq(u64, messages_between(64, 16, false), messages_between(4, 1, false)));
    cr_assert(eq(u64, messages_between(35, 7, true), messages_between(5, 1, false)));
    cr_assert(eq(u64, messages_between(25, 12, true), messages_between(3, 1, false)));
    cr_assert(lt(u64, messages_between(35, 7, false), 4 * 35));
}

Test(merge, many_ranks_send_few_records_as_predicted)
{
    const outcome even = merge_on(128, "alpha=1"), odd = merge_on(129, "alpha=1");

    cr_assert(eq(u64, even.max_bytes, (15 + 7) * sizeof(range)));
    cr_assert(eq(dbl, even.predicted.bytes, (double)even.max_bytes));
    cr_assert(epsilon_eq(dbl, even.predicted.seconds, even.seconds, 0.01));
    cr_assert(le(u64, odd.max_bytes, 2 * even.max_bytes));
    cr_assert(epsilon_eq(dbl, odd.predicted.seconds, odd.seconds, 0.01));
}
