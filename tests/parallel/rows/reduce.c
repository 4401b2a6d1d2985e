/* reduce.c — the all-reduce of rows, against dense sums and counted votes. */

#include "parallel/rows/reduce.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROWS = 700, WIDTH = 37, LENGTH = ROWS * WIDTH, ROUNDS = 5 };

static uint32_t mix(size_t round, int rank, size_t i)
{
    const uint64_t x =
        (i * 131 + (size_t)rank * 7 + round + 1) * UINT64_C(0x9E3779B97F4A7C15);

    return (uint32_t)((x ^ x >> 29) * UINT64_C(0xBF58476D1CE4E5B9) >> 32);
}

/* Messages start empty, outgrow their buffers twice, and shrink. */
static bool has_row(size_t round, int rank, size_t row)
{
    static const uint32_t percent[ROUNDS] = {0, 2, 40, 100, 10};

    return mix(round, rank, LENGTH + row) % 100 < percent[round];
}

static tally_real value_at(size_t round, int rank, size_t i)
{
    return has_row(round, rank, i / WIDTH)
               ? (tally_real)((int)(mix(round, rank, i) % 21) - 10) / 7
               : 0;
}

static tally_status expect_dense(tally_comm *c, size_t round, const tally_sizes *votes,
                                 tally_real *v)
{
    tally_sum sum;

    for (size_t i = 0; i < LENGTH; i++) {
        int count = 0;

        for (int r = 0; votes && r < c->size; r++)
            count += (votes->count ? (int)votes->at[r] : 1) *
                     ((value_at(round, r, i) > 0) - (value_at(round, r, i) < 0));
        v[i] = votes ? (tally_real)((count > 0) - (count < 0))
                     : value_at(round, c->rank, i);
    }
    if (votes) return TALLY_OK;
    TALLY_TRY(tally_sum_open(&sum, c, TALLY_USER, 0, TALLY_SUM_AUTO, LENGTH));
    TALLY_TRY(tally_sum_start(&sum, v, LENGTH));
    TALLY_TRY(tally_sum_wait(&sum));
    tally_sum_close(&sum);
    return TALLY_OK;
}

static tally_status check(tally_comm *c, void *votes)
{
    tally_row_set s = {.width = WIDTH};
    row_reduce *r;

    TALLY_TRY(
        row_reduce_open(&r, c, (row_reduce_options){TALLY_EXCHANGE, WIDTH, votes}));
    for (size_t round = 0; round < ROUNDS; round++) {
        tally_real expected[LENGTH], found[LENGTH] = {0};
        size_t touched = 0;

        s.count = 0;
        for (uint32_t row = ROWS; row-- > 0;) {
            bool is_touched = false;

            for (int k = 0; k < c->size; k++)
                is_touched |= has_row(round, k, row);
            touched += is_touched;
            if (!has_row(round, c->rank, row)) continue;
            TALLY_TRY(tally_row_set_resize(&s, s.count + 1));
            s.row[s.count - 1] = row;
            for (size_t i = 0; i < WIDTH; i++)
                s.value[(s.count - 1) * WIDTH + i] =
                    value_at(round, c->rank, (size_t)row * WIDTH + i);
        }
        TALLY_TRY(row_reduce_start(r, &s, 0, 0));
        TALLY_TRY(expect_dense(c, round, votes, expected));
        TALLY_TRY(row_reduce_finish(r, &s));
        tally_rows_scatter(s.value, WIDTH, s.row, s.count, found);
        for (size_t i = 0; i < LENGTH; i++)
            if (s.count != touched ||
                !(found[i] <= expected[i] && found[i] >= expected[i]))
                return TALLY_FAIL(MISMATCH, "%d ranks, round %zu, value %zu", c->size,
                                  round, i);
    }
    row_reduce_close(r);
    tally_row_set_close(&s);
    return TALLY_OK;
}

static void check_on_all_sizes(tally_sizes *votes)
{
    char spec[32];

    for (int ranks = 1; ranks <= 7; ranks++) {
        snprintf(spec, sizeof spec, "sim:ranks=%d", ranks);
        expect_ok(tally_launch(spec, check, votes));
    }
}

typedef struct job {
    tally_body body;
    void *context;
} job;

static tally_status run_reordered(tally_comm *c, void *context)
{
    const job *j = context;
    tally_comm *reordered;

    TALLY_TRY(tally_comm_split(c, 0, c->rank % 4, &reordered));
    const tally_status status = j->body(reordered, j->context);

    tally_comm_close(reordered);
    return status;
}

/* On hosts of 4, 4 and 2 ranks, and of 4 and 2, which need only one hop. */
static void check_in_round_robin(tally_body body, void *context)
{
    expect_ok(tally_launch("sim:ranks=10,node=4,seed=1", run_reordered,
                           &(job){body, context}));
    expect_ok(tally_launch("sim:ranks=6,node=4,rendezvous=true", run_reordered,
                           &(job){body, context}));
}

Test(row_reduce, equals_the_dense_all_reduce)
{
    check_in_round_robin(check, NULL);
    expect_ok(tally_launch("sim:ranks=5,node=4", check, NULL));
    check_on_all_sizes(NULL);
    expect_ok(tally_launch("sim:ranks=9,node=3,rendezvous=true", check, NULL));
}

Test(row_reduce, counts_the_votes_of_the_ranks_that_have_a_row)
{
    tally_sizes equal =
                    {
                        0
    },
                weights = {.count = 10, .at = {3, 1, 0, 2, 1, 1, 4, 0, 2, 1}};

    check_on_all_sizes(&equal);
    expect_ok(tally_launch("sim:ranks=4", check, &weights));
    check_in_round_robin(check, &weights);
}

static tally_status collect_rows(size_t round, int rank, tally_row_set *s)
{
    s->count = 0;
    for (uint32_t row = 0; row < ROWS; row++) {
        if (!has_row(round, rank, row)) continue;
        TALLY_TRY(tally_row_set_resize(s, s->count + 1));
        s->row[s->count - 1] = row;
        for (size_t i = 0; i < WIDTH; i++)
            s->value[(s->count - 1) * WIDTH + i] =
                value_at(round, rank, (size_t)row * WIDTH + i);
    }
    return TALLY_OK;
}

/* The updates and the residuals of all ranks add up to the exact updates. */
static tally_status check_feedback(tally_comm *c, void *given)
{
    TALLY_SCOPED tally_real *vectors = calloc(4, sizeof(tally_real[LENGTH]));
    double missing[LENGTH] = {0};
    tally_real *found = vectors + (size_t)2 * LENGTH, *first = found + LENGTH;
    row_reduce_options options = *(row_reduce_options *)given;
    tally_row_set s = {.width = WIDTH};
    row_reduce *r;

    options.compression.error = vectors;
    options.compression.owner_error = vectors + LENGTH;
    TALLY_TRY(row_reduce_open(&r, c, options));
    for (size_t round = 0; round < ROUNDS; round++) {
        const double rate = 1 / (double)(round + 1),
                     unit = options.compression.is_unscaled ? 1 : rate;

        TALLY_TRY(collect_rows(round, c->rank, &s));
        TALLY_TRY(row_reduce_start(r, &s, round, rate));
        TALLY_TRY(row_reduce_finish(r, &s));
        memset(found, 0, sizeof(tally_real[LENGTH]));
        tally_rows_scatter(s.value, WIDTH, s.row, s.count, found);
        memcpy(first, found, sizeof(tally_real[LENGTH]));
        TALLY_TRY(comm_broadcast(c, 0, first, sizeof(tally_real[LENGTH])));
        for (size_t i = 0; i < LENGTH; i++) {
            if (!(found[i] <= first[i] && found[i] >= first[i]))
                return TALLY_FAIL(MISMATCH, "rank %d differs in value %zu", c->rank, i);
            missing[i] += unit * ((double)value_at(round, c->rank, i) -
                                  (double)found[i] / c->size);
        }
    }
    for (size_t i = 0; i < LENGTH; i++)
        missing[i] -= (double)vectors[i] + (double)vectors[LENGTH + i];
    row_reduce_close(r);
    tally_row_set_close(&s);
    TALLY_TRY(tally_all_reduce(c, missing, LENGTH, TALLY_FLOAT64, TALLY_ADD));
    for (size_t i = 0; i < LENGTH; i++)
        if (!(fabs(missing[i]) < 1e-4))
            return TALLY_FAIL(MISMATCH, "%s: %g of value %zu is lost",
                              options.compression.codec, missing[i], i);
    return TALLY_OK;
}

Test(row_reduce, loses_nothing_with_error_feedback)
{
    static const char *const codecs[] = {"bf16",      "sign",  "topk",       "topk:k=1",
                                         "threshold", "randk", "chunk_topk", "qsgd"};
    static const char *const comms[] = {"sim:ranks=1", "sim:ranks=2",
                                        "sim:ranks=3,rendezvous=true"};

    for (size_t i = 0; i < 2 * sizeof codecs / sizeof *codecs; i++)
        for (size_t k = 0; k < sizeof comms / sizeof *comms; k++) {
            row_reduce_options options = {
                TALLY_EXCHANGE,
                WIDTH,
                NULL,
                {codecs[i / 2], .sum_codec = i % 2 ? codecs[i / 2] : NULL, .decay = 1}
            };

            expect_ok(tally_launch(comms[k], check_feedback, &options));
        }
    for (int i = 0; i < 2; i++)
        check_in_round_robin(check_feedback, &(row_reduce_options){
                                                 TALLY_EXCHANGE,
                                                 WIDTH,
                                                 NULL,
                                                 {"topk", .sum_codec = "topk",
                                                   .hops = ROW_TWO_HOPS, .decay = 1},
                                                 .wants_host_sums = i
        });
}

Test(row_reduce, unscaled_residuals_do_not_follow_the_rate)
{
    row_reduce_options options = {TALLY_EXCHANGE, WIDTH};

    options.compression =
        (row_compression){"topk", .sum_codec = "topk", .decay = 1, .is_unscaled = true};
    expect_ok(tally_launch("sim:ranks=3", check_feedback, &options));
}

/* ---- hosts ---- */

enum { FULL_ROUND = 3 }; /* in which each rank has all rows */

/* bf16 keeps small whole numbers, so one step sends all residuals, whichever rank has stored them. */
static tally_status check_stored_residuals(tally_comm *c, void *context)
{
    TALLY_SCOPED tally_real *residuals = calloc(2, sizeof(tally_real[LENGTH]));
    const row_compression bf16 = {"bf16", .sum_codec = "bf16", .error = residuals,
                                  .owner_error = residuals + LENGTH, .decay = 1};
    tally_row_set s = {.width = WIDTH};
    row_reduce *r;

    (void)context;
    for (size_t i = 0; i < (size_t)2 * LENGTH; i++)
        residuals[i] = 1;
    TALLY_TRY(collect_rows(FULL_ROUND, c->rank, &s));
    memset(s.value, 0, sizeof(tally_real[LENGTH]));
    TALLY_TRY(row_reduce_open(
        &r, c, (row_reduce_options){TALLY_EXCHANGE, WIDTH, NULL, bf16, true}));
    TALLY_TRY(row_reduce_start(r, &s, 0, 0.5));
    TALLY_TRY(row_reduce_finish(r, &s));
    for (size_t i = 0; i < LENGTH; i++)
        if (s.count != ROWS || (int)s.value[i] != 4 * c->size)
            return TALLY_FAIL(MISMATCH, "value %zu is %g", i, (double)s.value[i]);
    row_reduce_close(r);
    tally_row_set_close(&s);
    return TALLY_OK;
}

Test(row_reduce, sends_the_residuals_of_another_placement)
{
    check_in_round_robin(check_stored_residuals, NULL);
}

typedef struct method {
    row_reduce_options options;
    double up, down; /* bytes of a row's values in the scatter and in the gather */
} method;

static tally_status check_host_votes(const tally_comm *c, const tally_row_set *s)
{
    for (size_t i = 0; i < s->count * WIDTH; i++) {
        const size_t at = (size_t)s->row[i / WIDTH] * WIDTH + i % WIDTH;
        long sums[3] = {0};
        int votes = 0;

        for (int r = 0; r < c->size; r++)
            sums[c->topology->node[r]] +=
                lround(7 * (double)value_at(FULL_ROUND, r, at));
        for (int host = 0; host < c->nodes; host++)
            votes += (sums[host] > 0) - (sums[host] < 0);
        if ((int)s->value[i] != (votes > 0) - (votes < 0))
            return TALLY_FAIL(MISMATCH, "the majority of value %zu differs", at);
    }
    return TALLY_OK;
}

/* A row crosses a link once for its host, or for each rank that votes or compresses, and once back. */
static tally_status check_link_bytes(tally_comm *c, void *context)
{
    const method *m = context;
    const bool is_per_rank = !m->options.wants_host_sums &&
                             (m->options.votes || m->options.compression.codec);
    const double hosts = c->nodes, number = sizeof(uint32_t),
                 senders = is_per_rank ? c->node_size : 1;
    const double expected = hosts == 2 && !is_per_rank
                                ? ROWS * (m->up + number)
                                : ROWS *
                                      (senders * (m->up + number) + m->down + number) *
                                      (hosts - 1) / hosts;
    double away[3] = {0};
    tally_row_set s = {.width = WIDTH};
    row_reduce *r;

    TALLY_TRY(row_reduce_open(&r, c, m->options));
    TALLY_TRY(collect_rows(FULL_ROUND, c->rank, &s));
    for (size_t i = 0; i < LENGTH; i++) /* whole numbers have exact sums */
        s.value[i] = (tally_real)lround(7 * (double)s.value[i]);
    TALLY_TRY(row_reduce_start(r, &s, 0, 0));
    TALLY_TRY(row_reduce_finish(r, &s));
    const int host = c->topology->node[c->rank];

    away[host] = (double)c->traffic[TALLY_EXCHANGE].sent_away;
    TALLY_TRY(tally_all_reduce(c, away, 3, TALLY_FLOAT64, TALLY_ADD));
    if (fabs(away[host] / expected - 1) > 0.04)
        return TALLY_FAIL(MISMATCH, "host %d sends %g bytes, not %g", host, away[host],
                          expected);
    if (m->options.votes && !is_per_rank) TALLY_TRY(check_host_votes(c, &s));
    row_reduce_close(r);
    tally_row_set_close(&s);
    return TALLY_OK;
}

Test(row_reduce, sends_a_row_once_per_host)
{
    enum {
        PLAIN = WIDTH * sizeof(tally_real),
        HALF = WIDTH * 2,
        SIGNS = (WIDTH + 3) / 4
    };

    static const tally_sizes equal;
    method methods[] = {
        {{TALLY_EXCHANGE, WIDTH},                                            PLAIN, PLAIN},
        {{TALLY_EXCHANGE, WIDTH, NULL, {"bf16", .sum_codec = "bf16"}, true},
         HALF,                                                                      HALF },
        {{TALLY_EXCHANGE, WIDTH, NULL, {"bf16"}},                            HALF,  PLAIN},
        {{TALLY_EXCHANGE, WIDTH, &equal, .wants_host_sums = true},           SIGNS, SIGNS},
        {{TALLY_EXCHANGE, WIDTH, &equal},                                    SIGNS, SIGNS}
    };

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        check_in_round_robin(check_link_bytes, &methods[i]);
}
