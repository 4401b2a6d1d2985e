#include "comm/collective/butterfly/merge.h"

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

Test(merge, many_ranks_send_few_records_as_predicted)
{
    const outcome even = merge_on(128, "alpha=1"), odd = merge_on(129, "alpha=1");

    cr_assert(eq(u64, even.max_bytes, (15 + 7) * sizeof(range)));
    cr_assert(eq(dbl, even.predicted.bytes, (double)even.max_bytes));
    cr_assert(epsilon_eq(dbl, even.predicted.seconds, even.seconds, 0.01));
    cr_assert(le(u64, odd.max_bytes, 2 * even.max_bytes));
    cr_assert(epsilon_eq(dbl, odd.predicted.seconds, odd.seconds, 0.01));
}
