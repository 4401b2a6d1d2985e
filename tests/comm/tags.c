#include "tally/collective.h"
#include "tally/sync.h"

#include "base/allocation.h"
#include "comm/comm.h"
#include "support/expect.h"

enum { NUMBERS = 4096, LONG_VALUES = 1 << 15, RANKS = 4, RANK_SUM = 6 };

static void reduce(tally_comm *c, size_t n)
{
    TALLY_SCOPED float *v = tally_allocate(n, sizeof *v);
    const uint64_t before = c->traffic[TALLY_USER].bytes_sent;
    int64_t largest = c->rank;

    for (size_t i = 0; i < n; i++)
        v[i] = (float)c->rank;
    expect_ok(tally_all_reduce(c, v, n, TALLY_FLOAT32, TALLY_ADD));
    expect_ok(tally_all_reduce(c, &largest, 1, TALLY_INT64, TALLY_LARGEST));
    cr_assert(v[0] == RANK_SUM && v[n - 1] == RANK_SUM && largest == RANKS - 1);
    if (n == LONG_VALUES)
        cr_assert(ge(u64, c->traffic[TALLY_USER].bytes_sent - before, n * sizeof *v));
}

static void synchronize(tally_comm *c)
{
    tally_sync *s;
    tally_real *g;

    expect_ok(tally_sync_new(&s));
    expect_ok(tally_sync_add(s, "w", TALLY_WEIGHT, 1, (size_t[]){1}));
    expect_ok(tally_sync_open(s, c));
    expect_ok(tally_sync_begin(s, 0, &g));
    *g = (tally_real)c->rank;
    expect_ok(tally_sync_finish(s, &g));
    cr_assert(g[0] == RANK_SUM);
    expect_ok(tally_sync_end(s));
    tally_sync_close(s);
}

static void call_collectives(tally_comm *c)
{
    int ranks[RANKS], root = c->rank;
    tally_comm *half;

    reduce(c, 1);
    reduce(c, LONG_VALUES);
    expect_ok(tally_barrier(c));
    expect_ok(tally_broadcast(c, 1, &root, sizeof root));
    expect_ok(tally_gather_all(c, &c->rank, sizeof c->rank, ranks));
    cr_assert(root == 1 && ranks[0] == 0 && ranks[RANKS - 1] == RANKS - 1);
    expect_ok(tally_agree(c, TALLY_OK));
    expect_ok(tally_comm_set_clock(c));
    expect_ok(tally_comm_split(c, c->rank % 2, 0, &half));
    tally_comm_close(half);
    synchronize(c);
}

static tally_status send_every_number(tally_comm *c, void *context)
{
    TALLY_SCOPED tally_request *sends = tally_allocate(NUMBERS, sizeof *sends);
    TALLY_SCOPED int *values = tally_allocate(NUMBERS, sizeof *values);
    const int peer = c->rank ^ *(const int *)context;

    for (int i = 0; i < NUMBERS; i++) {
        sends[i] = (tally_request){0};
        values[i] = 100 + i;
        TALLY_TRY(tally_isend(c, peer, TALLY_TAG(TALLY_USER, i), &values[i],
                              sizeof *values, &sends[i]));
    }
    call_collectives(c);
    for (int i = 0; i < NUMBERS; i++) {
        tally_request r = {0};
        int value = 0;

        TALLY_TRY(
            tally_irecv(c, peer, TALLY_TAG(TALLY_USER, i), &value, sizeof value, &r));
        TALLY_TRY(tally_wait(c, &r, NULL));
        if (value != 100 + i) return TALLY_FAIL(MISMATCH, "message %d is %d", i, value);
    }
    for (int i = 0; i < NUMBERS; i++)
        TALLY_TRY(tally_wait(c, &sends[i], NULL));
    return TALLY_OK;
}

Test(tags, all_numbers_of_the_users_channel_are_free_during_collectives)
{
    expect_ok(tally_launch("sim:ranks=4", send_every_number, &(int){1}));
    expect_ok(tally_launch("sim:ranks=4,node=2", send_every_number, &(int){2}));
}
