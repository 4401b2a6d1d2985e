/* sync.c — a program's own loop: tensors in any order, state in its own checkpoint. */

#include "tally/tally.h"

#include "parallel/exchange/exchange.h"
#include "run/example.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TENSORS = 5, STEPS = 12 };

static const size_t lengths[TENSORS] = {7, 3000, 1, 64, 900};

static tally_status open_sync(tally_sync **s, tally_comm *c, const char *exchange,
                              const char *codec)
{
    char name[16];

    TALLY_TRY(tally_sync_new(s));
    TALLY_TRY(tally_sync_set(*s, "exchange", exchange));
    TALLY_TRY(tally_sync_set(*s, "codec", codec));
    TALLY_TRY(tally_sync_set(*s, "bucket", "1"));
    for (int i = 0; i < TENSORS; i++) {
        snprintf(name, sizeof name, "t%d", i);
        TALLY_TRY(tally_sync_add(*s, name, TALLY_WEIGHT, 1, &lengths[i]));
    }
    return tally_sync_open(*s, c);
}

/* What a rank says of a tensor's value at a step; tensor 2 is left out, as one that a
 * program does not use. */
static tally_real value(int rank, int tensor, size_t i, uint64_t step)
{
    return (tally_real)((rank + 1) * (tensor + 1)) +
           (tally_real)((i * 7 + step) % 13) / 8;
}

/* Each rank has its own order. */
static tally_status take_step(tally_sync *s, tally_comm *c, tally_real **agreed)
{
    const tally_layout *layout = tally_sync_layout(s);
    uint64_t step = tally_sync_steps(s);
    tally_real *g;

    TALLY_TRY(tally_sync_begin(s, 0.1, &g));
    for (int k = 0; k < TENSORS; k++) {
        int tensor = (k * 2 + c->rank + (int)step) % TENSORS;
        tally_span span = layout->tensors[tensor].span;

        for (size_t i = 0; i < span.count; i++)
            g[span.first + i] = tensor == 2 ? 0 : value(c->rank, tensor, i, step);
        if (tensor != 2) TALLY_TRY(tally_sync_ready(s, (size_t)tensor));
    }
    return tally_sync_finish(s, agreed);
}

static tally_status check_sums(tally_comm *c, void *exchange)
{
    tally_sync *s;
    tally_real *agreed;

    TALLY_TRY(open_sync(&s, c, exchange, "fp32"));
    for (uint64_t step = 0; step < STEPS; step++) {
        TALLY_TRY(take_step(s, c, &agreed));
        for (int t = 0; t < TENSORS; t++) {
            for (size_t i = 0; i < lengths[t]; i++) {
                tally_real sum = 0,
                           got =
                               agreed[tally_sync_layout(s)->tensors[t].span.first + i];

                for (int r = 0; r < c->size; r++)
                    sum += t == 2 ? 0 : value(r, t, i, step);
                if (!(got >= sum && got <= sum)) /* small eighths: exact in any order */
                    return TALLY_FAIL(MISMATCH, "tensor %d, value %zu: %g, not %g", t,
                                      i, (double)got, (double)sum);
            }
        }
    }
    tally_sync_close(s);
    return TALLY_OK;
}

Test(sync, sums_what_is_ready_in_any_order)
{
    expect_ok(tally_launch("sim:ranks=3", check_sums, "allreduce"));
    expect_ok(tally_launch("sim:ranks=4", check_sums, "ordered"));
    expect_ok(tally_launch("self", check_sums, "allreduce"));
}

static tally_status use_split_after_close(tally_comm *c, void *)
{
    tally_comm *alone;
    tally_sync *s;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 1, &(size_t){1}));
    TALLY_TRY(tally_sync_open(s, c));
    TALLY_TRY(tally_comm_split(c, 0, c->rank, &alone));
    cr_expect(alone->watch != NULL);
    tally_sync_close(s);
    cr_assert(alone->watch == NULL);
    const tally_status status = check_sums(alone, "allreduce");

    tally_comm_close(alone);
    return status;
}

Test(sync, a_split_communicator_outlives_the_exchange_of_its_parent)
{
    expect_ok(tally_launch("sim:ranks=3", use_split_after_close, NULL));
}

/* Tensor 2 is absent, and rank 0 sends what is not finite with weight 0. */
static tally_status reduce_in_place(tally_sync *s, int rank, tally_real **tensors)
{
    double weights[TENSORS] = {rank ? 1 : 0, 0.5, 0.5, 0.5, 0.5};

    for (int t = 0; t < TENSORS; t++)
        for (size_t i = 0; tensors[t] && i < lengths[t]; i++)
            tensors[t][i] = t      ? 2 * value(rank, t, i, tally_sync_steps(s))
                            : rank ? value(rank, t, i, tally_sync_steps(s))
                                   : (tally_real)NAN;
    return tally_sync_reduce(s, 0.1, tensors, weights);
}

static tally_status reduce_by_copies(tally_sync *s, int rank, tally_real **agreed)
{
    tally_real *g;

    TALLY_TRY(tally_sync_begin(s, 0.1, &g));
    for (int t = 0; t < TENSORS; t++)
        for (size_t i = 0; i < lengths[t]; i++)
            *g++ = t == 2 || (t == 0 && rank == 0)
                       ? 0
                       : value(rank, t, i, tally_sync_steps(s));
    return tally_sync_finish(s, agreed);
}

static tally_status check_in_place(tally_comm *c, void *context)
{
    const char *const *how = context;
    tally_real *tensors[TENSORS], *agreed;
    tally_sync *copying, *s;

    cr_assert(lt(int, tally_comm_node_rank(c), tally_comm_node_size(c)));
    for (int t = 0; t < TENSORS; t++)
        tensors[t] = t == 2 ? NULL : malloc(lengths[t] * sizeof **tensors);
    TALLY_TRY(open_sync(&copying, c, how[0], how[1]));
    TALLY_TRY(open_sync(&s, c, how[0], how[1]));
    for (int step = 0; step < 3; step++) {
        TALLY_TRY(reduce_by_copies(copying, c->rank, &agreed));
        TALLY_TRY(reduce_in_place(s, c->rank, tensors));
        for (int t = 0; t < TENSORS; agreed += lengths[t++])
            if (tensors[t] &&
                memcmp(tensors[t], agreed, lengths[t] * sizeof *agreed) != 0)
                return TALLY_FAIL(MISMATCH, "%s: tensor %d differs", how[0], t);
    }
    tally_sync_close(s);
    tally_sync_close(copying);
    for (int t = 0; t < TENSORS; t++)
        free(tensors[t]);
    return TALLY_OK;
}

Test(sync, reduces_in_place_to_the_same_bits)
{
    const char *const how[][2] = {
        {"allreduce", "fp32"       },
        {"ordered",   "fp32"       },
        {"gather",    "topk:k=0.05"},
        {"powersgd",  "fp32"       },
        {"vote",      "fp32"       }
    };

    for (size_t i = 0; i < sizeof how / sizeof *how; i++)
        expect_ok(tally_launch("sim:ranks=3", check_in_place, (void *)how[i]));
}

/* After half of the steps another one goes on from the bytes, and leaves the keys open. */
static tally_status check_state(tally_comm *c, void *context)
{
    const char *const *how = context;
    tally_sync *whole, *first, *second;
    tally_real *agreed, *again;
    void *bytes;
    size_t size;

    TALLY_TRY(open_sync(&whole, c, how[0], how[1]));
    for (int k = 0; k < STEPS; k++)
        TALLY_TRY(take_step(whole, c, &agreed));
    TALLY_TRY(open_sync(&first, c, how[0], how[1]));
    for (int k = 0; k < STEPS / 2; k++)
        TALLY_TRY(take_step(first, c, &again));
    TALLY_TRY(tally_sync_save(first, &bytes, &size));
    tally_sync_close(first);
    TALLY_TRY(open_sync(&second, c, how[2], how[3]));
    TALLY_TRY(tally_sync_restore(second, bytes, size));
    for (int k = STEPS / 2; k < STEPS; k++)
        TALLY_TRY(take_step(second, c, &again));
    free(bytes);
    bool same =
        tally_sync_steps(second) == STEPS &&
        memcmp(agreed, again, tally_sync_layout(whole)->length * sizeof *agreed) == 0;
    tally_sync_close(second);
    tally_sync_close(whole);
    return same ? TALLY_OK : TALLY_FAIL(MISMATCH, "%s goes on otherwise", how[0]);
}

Test(sync, goes_on_from_its_bytes)
{
    const char *const how[][4] = {
        {"gather",          "topk:k=0.05",     "gather",   "topk:k=0.05"},
        {"gather",          "sign:block=4096", "gather",   "sign"       },
        {"powersgd",        "fp32",            "powersgd", "fp32"       },
        {"vote",            "fp32",            "vote",     "fp32"       },
        {"vote:feedback=0", "fp32",            "vote",     "fp32"       }
    };

    for (size_t i = 0; i < sizeof how / sizeof *how; i++)
        expect_ok(tally_launch("sim:ranks=3", check_state, (void *)how[i]));
}

/* As a program of two players has them, which end in the order in which they began. */
static tally_status take_turns(tally_comm *c, void *context)
{
    tally_sync *two[3];
    tally_real *g[2];

    (void)context;
    TALLY_TRY(open_sync(&two[0], c, "allreduce", "fp32"));
    TALLY_TRY(open_sync(&two[1], c, "ordered", "fp32"));
    for (int step = 0; step < 3; step++) {
        for (int k = 0; k < 2; k++) {
            TALLY_TRY(tally_sync_begin(two[k], 0, &g[k]));
            g[k][0] = (tally_real)(k + 1);
            for (size_t i = 0; i < TENSORS; i++)
                TALLY_TRY(tally_sync_ready(two[k], i));
        }
        for (int k = 0; k < 2; k++) {
            TALLY_TRY(tally_sync_finish(two[k], &g[k]));
            if (g[k][0] < (tally_real)((k + 1) * c->size))
                return TALLY_FAIL(MISMATCH, "player %d has %g", k, (double)g[k][0]);
        }
    }
    tally_sync_close(two[0]);
    TALLY_TRY(tally_sync_end(two[1]));
    tally_sync_close(two[1]);
    TALLY_TRY(open_sync(&two[2], c, "vote", "fp32"));
    TALLY_TRY(take_step(two[2], c, &g[0]));
    tally_sync_close(two[2]);
    return TALLY_OK;
}

Test(sync, several_share_a_comm)
{
    expect_ok(tally_launch("sim:ranks=3", take_turns, NULL));
    expect_ok(tally_launch("self", take_turns, NULL));
}

static tally_status misuse(tally_comm *c, void *context)
{
    tally_sync *s;
    tally_real *g;
    void *bytes;
    size_t size;

    (void)context;
    expect_ok(tally_sync_new(&s));
    expect_fail(tally_sync_save(s, &bytes, &size), OPTION,
                "only after tally_sync_open");
    tally_sync_close(s);
    expect_fail(open_sync(&s, c, "vote", "bf16"), OPTION, "cannot be used with");
    tally_sync_close(s);
    expect_ok(open_sync(&s, c, "allreduce", "fp32"));
    expect_fail(tally_sync_ready(s, 0), OPTION,
                "t0 was marked ready outside of a step");
    expect_fail(tally_sync_finish(s, &g), OPTION, "call tally_sync_begin first");
    expect_ok(tally_sync_begin(s, 0, &g));
    expect_ok(tally_sync_ready(s, 1));
    expect_fail(tally_sync_ready(s, 1), OPTION,
                "t1 was marked ready for the second time");
    expect_fail(tally_sync_ready(s, TENSORS), OPTION, "there is no tensor 5: only 5");
    expect_fail(tally_sync_save(s, &bytes, &size), OPTION, "between steps");
    expect_fail(tally_sync_reduce(s, 0, NULL, NULL), OPTION, "a step is in progress");
    expect_ok(tally_sync_finish(s, &g));
    expect_ok(tally_sync_save(s, &bytes, &size));
    expect_fail(tally_sync_restore(s, "short", 5), FORMAT, "the state of the exchange");
    char *step = memmem(bytes, size, "\"step\"", 6);
    cr_assert_not_null(step);
    step[1] = 'S';
    expect_fail(tally_sync_restore(s, bytes, size), FORMAT, "has no step count");
    free(bytes);
    tally_sync_close(s);
    return TALLY_OK;
}

Test(sync, says_what_is_out_of_turn)
{
    tally_sync *s;

    expect_ok(tally_launch("self", misuse, NULL));
    cr_assert(eq(str, (char *)tally_version(), TALLY_VERSION));
    cr_assert(eq(str, (char *)tally_real_dtype(), TALLY_REAL_DTYPE));
    expect_ok(tally_sync_new(&s));
    expect_fail(tally_sync_set(s, "rule", "adam"), OPTION, "rule is up to the program");
    expect_fail(tally_sync_set(s, "exchagne", "vote"), OPTION,
                "did you mean exchange?");
    tally_sync_close(s);
    tally_sync_close(NULL);
}

static void stalled(void *context, const char *sentence)
{
    (void)context;
    cr_log_warn("%s", sentence);
}

static tally_status keep_records(tally_comm *c, void *directory)
{
    tally_ledger ledger;
    tally_sync *s;
    tally_real *agreed;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, "out", below(directory, "run")));
    TALLY_TRY(tally_sync_set(s, "log_every", "2"));
    tally_sync_watch(s, stalled, NULL);
    for (int i = 0; i < TENSORS; i++)
        TALLY_TRY(tally_sync_add(s, (char[]){'t', (char)('0' + i), 0}, TALLY_WEIGHT, 1,
                                 &lengths[i]));
    TALLY_TRY(tally_sync_open(s, c));
    for (int k = 0; k < STEPS; k++) {
        TALLY_TRY(take_step(s, c, &agreed));
        TALLY_TRY(tally_sync_metric(s, "train/loss", 1.5));
    }
    TALLY_TRY(tally_sync_ledger(s, &ledger));
    if (c->rank == 0 && ledger.count == 0)
        return TALLY_FAIL(MISMATCH, "no bytes are in the books");
    tally_ledger_close(&ledger);
    TALLY_TRY(tally_sync_end(s));
    tally_sync_close(s);
    return TALLY_OK;
}

Test(sync, keeps_a_run_folder)
{
    const char *directory = example_directory();
    char line[512];
    int losses = 0, bytes = 0;

    expect_ok(tally_launch("sim:ranks=2", keep_records, (void *)directory));
    FILE *f = fopen(below(directory, "run/metrics.jsonl"), "r");
    cr_assert(f != NULL);
    while (fgets(line, sizeof line, f)) {
        losses += strstr(line, "train/loss") != NULL;
        bytes += strstr(line, "bytes") != NULL;
    }
    fclose(f);
    cr_expect(eq(int, losses, STEPS));
    cr_expect(lt(int, 0, bytes));
    example_remove(directory);
}
