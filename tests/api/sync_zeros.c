/* sync_zeros.c — a weight whose gradient stays zero on all ranks gets the result zero, for few bytes. */

#include "tally/tally.h"

#include "base/allocation.h"
#include "comm/collective/records/bit_union.h"
#include "comm/comm.h"
#include "kernels/random/random.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The tensors share words. */
enum { BIAS = 7, ROWS = 90, COLUMNS = 100, LENGTH = BIAS + ROWS * COLUMNS };

typedef struct method {
    const char *option, *value, *comm;
    bool is_flat;  /* begin and finish, in place of reduce */
    bool has_ties; /* which give zeros too; else a vote settles them by a coin */
} method;

typedef struct loop {
    tally_sync *s;
    tally_comm *c;
    const method *method;
    uint64_t step;
    bool is_masked[LENGTH];
    bool has_idle_rows; /* each rank and step has others, as after a ReLU */
    tally_real g[LENGTH];
} loop;

static tally_status open_sync(loop *l)
{
    TALLY_TRY(tally_sync_new(&l->s));
    TALLY_TRY(tally_sync_set(l->s, l->method->option, l->method->value));
    if (strcmp(l->method->value, "vote") == 0 && !l->method->has_ties)
        TALLY_TRY(tally_sync_set(l->s, "exchange.tie", "coin"));
    TALLY_TRY(tally_sync_set(l->s, "bucket", "8"));
    TALLY_TRY(tally_sync_add(l->s, "b", TALLY_BIAS, 1, (size_t[]){BIAS}));
    TALLY_TRY(tally_sync_add(l->s, "w", TALLY_WEIGHT, 2, (size_t[]){ROWS, COLUMNS}));
    return tally_sync_open(l->s, l->c);
}

static uint64_t draw(uint64_t seed, uint64_t step, size_t i)
{
    return tally_random(seed, TALLY_FOR_TESTS, step, i);
}

static void set_mask(loop *l, uint64_t seed, uint64_t percent)
{
    for (size_t i = 0; i < LENGTH; i++)
        l->is_masked[i] = draw(seed, 0, i) % 100 < percent;
}

static bool is_idle(const loop *l, size_t i)
{
    const size_t row = (i - BIAS) / COLUMNS;

    return l->has_idle_rows && i >= BIAS && row % 16 == 0 &&
           draw(200 + (uint64_t)l->c->rank, l->step, row) % 2;
}

static tally_status exchange(loop *l)
{
    tally_real *g;

    if (!l->method->is_flat)
        return tally_sync_reduce(l->s, 0, (tally_real *[]){l->g, l->g + BIAS},
                                 (double[]){1, 1});
    TALLY_TRY(tally_sync_begin(l->s, 0, &g));
    memcpy(g, l->g, sizeof l->g);
    TALLY_TRY(tally_sync_ready(l->s, 1));
    TALLY_TRY(tally_sync_finish(l->s, &g));
    memcpy(l->g, g, sizeof l->g);
    return TALLY_OK;
}

static tally_status step(loop *l)
{
    l->step++;
    for (size_t i = 0; i < LENGTH; i++) {
        const int number = (int16_t)draw(100 + (uint64_t)l->c->rank, l->step, i) | 1;

        l->g[i] = l->is_masked[i] || is_idle(l, i) ? 0 : (tally_real)number / 1000;
    }
    return exchange(l);
}

/* The results of masked weights are zero, and nearly all others are not, or half of them under ties. */
static tally_status expect_masked(loop *l, int steps)
{
    for (int k = 0; k < steps; k++) {
        size_t filled = 0, withheld = 0, live = 0;

        TALLY_TRY(step(l));
        for (size_t i = 0; i < LENGTH; i++) {
            filled += l->is_masked[i] && l->g[i] != 0;
            live += !l->is_masked[i];
            withheld += !l->is_masked[i] && !is_idle(l, i) && l->g[i] == 0;
        }
        const size_t ties = l->method->has_ties ? live * 55 / 100 : 0;

        cr_expect(filled == 0 && withheld < ties + 10,
                  "%s, step %d: %zu filled, %zu withheld", l->method->value,
                  (int)l->step, filled, withheld);
    }
    return TALLY_OK;
}

static void for_each_method(tally_status (*check)(tally_comm *, void *))
{
    static method methods[] = {
        {"strategy",            "vote", "sim:ranks=2"            },
        {"strategy",            "vote", "sim:ranks=2",             .has_ties = true},
        {"strategy",                     "vote",                  "sim:ranks=3",                 true},
        {"strategy",                 "vote",                       "sim:ranks=4,node=2"                      },
        {"exchange", "vote:feedback=0","sim:ranks=2"},
        {"strategy",        "powersgd",                              "sim:ranks=2"                                                                   },
        {"strategy",        "powersgd","sim:ranks=1",true},
        {"compression",        "sign:block=64",                          "sim:ranks=3"                                                                                                                     },
    };

    for (size_t k = 0; k < sizeof methods / sizeof *methods; k++)
        expect_ok(tally_launch(methods[k].comm, check, &methods[k]));
}

static tally_status check_masks(tally_comm *c, void *m)
{
    static const struct {
        uint64_t seed, percent;
    } masks[] = {
        {1, 50 },
        {1, 55 },
        {2, 90 },
        {0, 0  },
        {2, 90 },
        {0, 100},
        {3, 20 }
    };

    for (int has_idle_rows = 0; has_idle_rows < 2; has_idle_rows++) {
        loop l = {.c = c, .method = m, .has_idle_rows = has_idle_rows};

        TALLY_TRY(open_sync(&l));
        for (size_t k = 0; k < sizeof masks / sizeof *masks; k++) {
            set_mask(&l, masks[k].seed, masks[k].percent);
            TALLY_TRY(expect_masked(&l, has_idle_rows ? 33 : 3));
        }
        tally_sync_close(l.s);
    }
    return TALLY_OK;
}

Test(sync_zeros, masks_hold_from_their_first_step)
{
    for_each_method(check_masks);
}

static tally_status check_rare_weight(tally_comm *c, void *m)
{
    loop l = {.c = c, .method = m};

    enum { RARE = 500 };

    TALLY_TRY(open_sync(&l));
    for (int k = 0; k < 260; k++) {
        l.is_masked[RARE] = k != 3 || c->rank != 0;
        TALLY_TRY(step(&l));
        if (k < 100 || k > 255)
            cr_expect(eq(int, l.g[RARE] != 0, k >= 3 && k < 100), "step %d", k);
    }
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_zeros, a_rare_gradient_gets_its_feedback_before_it_freezes)
{
    expect_ok(
        tally_launch("sim:ranks=2", check_rare_weight, &(method){"strategy", "vote"}));
}

static tally_status reopen(loop *l, bool restores)
{
    TALLY_SCOPED void *state = NULL;
    size_t bytes;

    TALLY_TRY(tally_sync_save(l->s, &state, &bytes));
    tally_sync_close(l->s);
    TALLY_TRY(open_sync(l));
    return restores ? tally_sync_restore(l->s, state, bytes) : TALLY_OK;
}

static tally_status check_restore(tally_comm *c, void *m)
{
    loop loops[2];
    tally_real first[LENGTH];

    for (loop *l = loops; l < loops + 2; l++) {
        *l = (loop){.c = c, .method = m, .has_idle_rows = true};
        set_mask(l, 1, 50);
        TALLY_TRY(open_sync(l));
        TALLY_TRY(expect_masked(l, 10));
        if (l > loops) TALLY_TRY(reopen(l, true));
        TALLY_TRY(expect_masked(l, 3));
    }
    cr_expect(memcmp((void *)loops[0].g, (void *)loops[1].g, sizeof first) == 0);
    tally_sync_close(loops[1].s);

    /* The ranks still agree if only one has its state.  PowerSGD would not: the others lack its factors. */
    if (strcmp(loops->method->value, "vote") == 0) {
        TALLY_TRY(reopen(loops, c->rank == 0));
        TALLY_TRY(expect_masked(loops, 1));
        memcpy(first, loops->g, sizeof first);
        TALLY_TRY(comm_broadcast(c, 0, first, sizeof first));
        cr_expect(memcmp((void *)first, (void *)loops->g, sizeof first) == 0);
    }
    tally_sync_close(loops->s);
    return TALLY_OK;
}

Test(sync_zeros, a_restored_state_continues_alike)
{
    for_each_method(check_restore);
}

/* Beside the exchange's own channel. */
static uint64_t other_bytes(const tally_comm *c)
{
    uint64_t sum = 0;

    for (size_t k = 0; k < sizeof c->traffic / sizeof *c->traffic; k++)
        sum += k == TALLY_EXCHANGE ? 0 : c->traffic[k].bytes_sent;
    return sum;
}

static tally_status check_bytes(tally_comm *c, void *m)
{
    loop l = {.c = c, .method = m, .has_idle_rows = true};

    TALLY_TRY(open_sync(&l));
    const uint64_t before = other_bytes(c);

    set_mask(&l, 1, 30);
    TALLY_TRY(expect_masked(&l, 100));
    set_mask(&l, 1, 60);
    TALLY_TRY(expect_masked(&l, 100));
    const double added = (double)(other_bytes(c) - before) /
                         (double)c->traffic[TALLY_EXCHANGE].bytes_sent;

    cr_expect(added < 0.05, "%s adds %g", l.method->value, added);
    tally_sync_close(l.s);
    return TALLY_OK;
}

Test(sync_zeros, masks_add_few_bytes)
{
    expect_ok(tally_launch("sim:ranks=2", check_bytes,
                           &(method){"strategy", "vote", .is_flat = true}));
    expect_ok(tally_launch("sim:ranks=4", check_bytes,
                           &(method){"strategy", "powersgd", .is_flat = true}));
}

/* Sets of kind 0 are empty, and then equal, sparse, in runs, and dense. */
static bool is_in_set(int kind, int rank, size_t i)
{
    const uint64_t r = draw(kind == 1 ? 0 : (uint64_t)rank, 0, kind == 3 ? i / 150 : i);

    return kind > 0 && r % (kind == 2 ? 200 : 2) == 0;
}

static tally_status check_union(tally_comm *c, void *)
{
    enum { WORDS = 100 };

    for (int kind = 0; kind < 5; kind++) {
        uint64_t words[WORDS] = {}, expected[WORDS] = {};

        for (size_t i = 0; i < 64 * (size_t)WORDS; i++)
            for (int rank = 0; rank < c->size; rank++) {
                const uint64_t bit = (uint64_t)is_in_set(kind, rank, i) << i % 64;

                expected[i / 64] |= bit;
                if (rank == c->rank) words[i / 64] |= bit;
            }
        TALLY_TRY(bit_union(c, NULL, words, WORDS));
        cr_expect(memcmp(words, expected, sizeof words) == 0, "kind %d", kind);
    }
    return TALLY_OK;
}

Test(sync_zeros, the_union_of_any_sets)
{
    expect_ok(tally_launch("sim:ranks=3", check_union, NULL));
    expect_ok(tally_launch("sim:ranks=34,node=2", check_union, NULL));
}
