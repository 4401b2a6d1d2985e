/* sync.c — the calls of tally/sync.h on the host and on the mock: equal bits, little traffic, and failures. */

#include "tally/tally.h"

#include "device/loop.h"
#include "device/mock.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { MAX_RANKS = 5, STEPS = 25, RESTORE_STEP = 9 };

/* A table, a tensor within a word, an empty one, and long ones of each type. */
static loop_model mixed_model(const char *const options[4])
{
    return (loop_model){
        .options = {"bucket",           "8",                options[0],         options[1], options[2],         options[3]        },
        .shapes = {{70, 33},           {1, 5},             {0, 3},             {41, 53},   {29, 67},           {7, 31}           },
        .types = {TALLY_SYNC_FLOAT32, TALLY_SYNC_FLOAT16, TALLY_SYNC_FLOAT32,
                    TALLY_SYNC_BFLOAT16,                                                    TALLY_SYNC_FLOAT16, TALLY_SYNC_FLOAT64}
    };
}

typedef struct method {
    const char *options[4], *comm;
    tally_sync_result kind;
    const device_method *expected; /* on the mock */
} method;

#define EIGHT_BITS "qsgd:levels=127,norm=inf"

static const method methods[] = {
    {{"strategy", "vote"},                                                         "sim:ranks=2", TALLY_SYNC_SCALED_SIGNS, &device_method_vote    },
    {{"exchange", "vote:form=sharded"},
     "sim:ranks=3",                                                                               TALLY_SYNC_SIGNS,
     &device_method_vote                                                                                                                          },
    {{"exchange", "vote:feedback=0,zero=skip,tie=zero"},
     "sim:ranks=4",                                                                               TALLY_SYNC_SIGNS,
     &device_method_vote                                                                                                                          },
    {{"exchange", "vote:zero=plus,tie=previous"},
     "sim:ranks=2",                                                                               TALLY_SYNC_SIGNS,
     &device_method_vote                                                                                                                          },
    {{"compression", "sign:block=64"},
     "sim:ranks=2",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "sign:block=16"},
     "sim:ranks=3",                                                                               TALLY_SYNC_SIGNS,
     &device_method_gather                                                                                                                        },
    {{"compression", "sign:block=33,scale=norm"},
     "sim:ranks=5",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "sign"},                                                      "sim:ranks=1", TALLY_SYNC_MEAN,         &device_method_gather  },
    {{"strategy", "vote"},
     "sim:ranks=4,node=2",                                                                        TALLY_SYNC_SCALED_SIGNS,
     &device_method_staged                                                                                                                        },
    {{"strategy", "allreduce"},                                                    "sim:ranks=2", TALLY_SYNC_MEAN,         &device_method_staged  },
    {{"strategy", "powersgd"},                                                     "sim:ranks=2", TALLY_SYNC_MEAN,         &device_method_powersgd},
    {{"compression", "ternary"},
     "sim:ranks=2",                                                                               TALLY_SYNC_SIGNS,
     &device_method_staged                                                                                                                        },
    {{"exchange", "powersgd:rank=7,warm=false"},
     "sim:ranks=3",                                                                               TALLY_SYNC_SIGNS,
     &device_method_powersgd                                                                                                                      },
    {{"compression", "bf16"},                                                      "sim:ranks=2", TALLY_SYNC_SIGNS,        &device_method_halves  },
    {{"compression", "fp16"},                                                      "sim:ranks=3", TALLY_SYNC_MEAN,         &device_method_halves  },
    {{"compression", "bf16", "exchange", "gather:form=sharded,back=full"},
     "sim:ranks=3",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", EIGHT_BITS},
     "sim:ranks=2",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", EIGHT_BITS},
     "sim:ranks=3",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "qsgd:levels=3,bucket=100"},
     "sim:ranks=5",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "topk:k=0.1"},
     "sim:ranks=2",                                                                               TALLY_SYNC_SIGNS,
     &device_method_gather                                                                                                                        },
    {{"compression", "topk:k=0.005", "exchange", "gather:form=sharded,back=auto"},
     "sim:ranks=3",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "topk:k=0.9", "exchange", "gather:back=coded,decay=0.9"},
     "sim:ranks=3",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "chunk_topk"},
     "sim:ranks=3",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "chunk_topk:chunk=100,values=sigma,indices=plain"},
     "sim:ranks=2",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "chunk_topk:chunk=5000,values=fp32", "exchange",
      "gather:form=sharded"},
     "sim:ranks=2",                                                                               TALLY_SYNC_MEAN,
     &device_method_gather                                                                                                                        },
    {{"compression", "fp16", "exchange", "gather:memory=error"},
     "sim:ranks=2",                                                                               TALLY_SYNC_MEAN,
     &device_method_staged                                                                                                                        },
};

enum { METHODS = sizeof methods / sizeof *methods };

/* ---- a history with all that a program may do ---- */

typedef enum placement {
    ON_HOST,
    ON_MOCK,
    MIXED_RANKS,
    ALTERNATING,
    RESTORED_ON_MOCK,
    RESTORED_ON_HOST,
    PLACEMENTS
} placement;

typedef struct history {
    const method *method;
    placement placement;
    int steps;
    mock_record records[MAX_RANKS];
    uint64_t hashes[MAX_RANKS]; /* of all results, and of the last state */
} history;

static bool is_on_mock(placement p, int rank, int step)
{
    return p == ON_MOCK || (p == MIXED_RANKS && rank % 2 == 0) ||
           (p == ALTERNATING && (step + rank) % 3) ||
           (p == RESTORED_ON_MOCK && step >= RESTORE_STEP) ||
           (p == RESTORED_ON_HOST && step < RESTORE_STEP);
}

static tally_status take_pass(loop *l, history *h, int step, int pass)
{
    const double rate = step < 3 ? 0 : 0.1 / step,
                 size = step == 5 && l->comm->rank == 0 ? 300
                        : step >= 16                    ? 1e-3
                                                        : 1;
    tally_sync_result kind = h->method->kind;
    uint64_t *hash = &h->hashes[l->comm->rank];

    l->has_earlier = step == 8 && pass > 0;
    l->is_unused[3] = step == 2 || (step == 4 && l->comm->rank == 0);
    loop_fill(l, 3 * (uint64_t)step + (uint64_t)pass, size);
    if (step == 6 && l->comm->rank == 0) loop_set(l, 4, 100, INFINITY);
    TALLY_TRY(loop_upload(l));
    if (l->has_earlier) tally_sync_accumulate(l->sync);
    if (step % 2 == 1) {
        TALLY_TRY(loop_send(l, rate, 2, (size_t[]){4, 1}));
        TALLY_TRY(loop_send(l, rate, 4, (size_t[]){5, 3, 3, 4}));
    }
    if (step == 6) kind = TALLY_SYNC_OVERFLOW;
    if (step == 7) kind = TALLY_SYNC_REPEAT;
    if (step % 10 == 0) {
        TALLY_TRY(loop_reduce(l, rate));
    } else {
        TALLY_TRY(loop_summarize(l));
        *hash += (uint64_t)tally_sync_is_table(l->sync, step % 2 ? 0 : 4);
        TALLY_TRY(
            tally_sync_complete(l->sync, rate, l->summary, kind, step == 3 ? 0.5 : 1));
    }
    TALLY_TRY(loop_download(l));
    cr_expect(isnan(loop_get(l, 4, 7)) == (step == 6), "step %d", step);
    *hash = XXH3_64bits_withSeed(l->here, l->bytes, *hash);
    return TALLY_OK;
}

static tally_status reopen(loop *l, mock_record *record)
{
    TALLY_SCOPED void *state = NULL;
    size_t bytes;

    TALLY_TRY(tally_sync_save(l->sync, &state, &bytes));
    loop_close(l);
    TALLY_TRY(loop_open(l, l->comm, l->model, record ? mock_open(record) : NULL));
    return tally_sync_restore(l->sync, state, bytes);
}

static tally_status take_steps(loop *l, history *h)
{
    const int rank = l->comm->rank;
    TALLY_SCOPED void *state = NULL;
    size_t bytes;

    for (int step = 0; step < h->steps; step++) {
        if (step == RESTORE_STEP)
            TALLY_TRY(reopen(l, l->device ? &h->records[rank] : NULL));
        l->is_on_device = is_on_mock(h->placement, rank, step);
        for (int pass = 0; pass < (step == 8 || step == 12 || step == 13 ? 2 : 1);
             pass++)
            TALLY_TRY(take_pass(l, h, step, pass));
        tally_sync_optimizer_step(l->sync);
    }
    if (l->is_on_device && h->steps)
        cr_expect(l->sync->on_device.method == h->method->expected, "%s",
                  h->method->options[1]);
    TALLY_TRY(tally_sync_save(l->sync, &state, &bytes));
    h->hashes[rank] = XXH3_64bits_withSeed(state, bytes, h->hashes[rank]);
    return TALLY_OK;
}

static tally_status run_history(tally_comm *c, void *context)
{
    history *h = context;
    const loop_model model = mixed_model(h->method->options);
    loop l;
    tally_status status =
        loop_open(&l, c, &model,
                  h->placement == ON_HOST ? NULL : mock_open(&h->records[c->rank]));

    if (!status) status = take_steps(&l, h);
    if (status && l.device) status = device_finish(l.device, status);
    loop_close(&l);
    return status;
}

Test(device_sync, host_mock_and_mixed_ranks_give_equal_bits_also_after_a_restore)
{
    for (const method *m = methods; m < methods + METHODS; m++) {
        history host = {m, ON_HOST, STEPS};

        expect_ok(tally_launch(m->comm, run_history, &host));
        for (placement p = ON_MOCK; p < PLACEMENTS; p++) {
            history other = {m, p, STEPS};

            expect_ok(tally_launch(m->comm, run_history, &other));
            cr_expect(other.records[0].copied > 0);
            cr_expect(memcmp(host.hashes, other.hashes, sizeof host.hashes) == 0,
                      "%s on %s, placement %d", m->options[1], m->comm, (int)p);
        }
    }
}

/* One method of each kind.  The long form gets as far as a switch between two passes, and a restore. */
Test(device_failures, each_call_that_fails_ends_the_job_with_its_message)
{
    static const size_t chosen[] = {0, 5, 10, 11, 14};
    const int steps = getenv("TALLY_TEST_FULL") ? RESTORE_STEP + 1 : 3;

    for (size_t k = 0; k < sizeof chosen / sizeof *chosen; k++) {
        const method *m = &methods[chosen[k]];
        history opening = {m, MIXED_RANKS, 0}, whole = {m, MIXED_RANKS, steps};

        expect_ok(tally_launch(m->comm, run_history, &opening));
        expect_ok(tally_launch(m->comm, run_history, &whole));
        for (size_t call = k ? opening.records[0].calls : 1;
             call <= whole.records[0].calls; call++) {
            history h = {m, MIXED_RANKS, whole.steps, .records[0].fails_at = call};

            cr_assert(tally_launch(m->comm, run_history, &h) == TALLY_UNSUPPORTED,
                      "%s, call %zu: %s", m->options[1], call, tally_error_sentence());
            cr_assert(strstr(tally_error_sentence(), "of the mock fails") ||
                          strstr(tally_error_sentence(), "has failed: close it"),
                      "%s", tally_error_sentence());
        }
    }
}

/* ---- against begin and finish, which use neither the tensors' types nor the compressors' kernels ---- */

static tally_status compare_step(loop *ours, loop *judge, int step)
{
    const double rate = 0.3 / (step + 1);
    tally_real *flat;

    loop_fill(ours, (uint64_t)step, 1);
    TALLY_TRY(tally_sync_begin(judge->sync, rate, &flat));
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        for (size_t i = 0; i < loop_count(ours, t); i++)
            *flat++ = (tally_real)ours->weights[t] * (tally_real)loop_get(ours, t, i);
    TALLY_TRY(tally_sync_finish(judge->sync, &flat));
    TALLY_TRY(loop_upload(ours));
    TALLY_TRY(loop_reduce(ours, rate));
    TALLY_TRY(loop_download(ours));
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        for (size_t i = 0; i < loop_count(ours, t); i++) {
            loop_set(judge, t, i, *flat++);
            if (loop_get(ours, t, i) != loop_get(judge, t, i))
                return TALLY_FAIL(
                    MISMATCH, "%s, step %d: value %zu of tensor %zu is %g, expected %g",
                    ours->model->options[3], step, i, t, loop_get(ours, t, i),
                    loop_get(judge, t, i));
        }
    return TALLY_OK;
}

static tally_status compare_with_flat_vector(tally_comm *c, void *context)
{
    const method *m = context;
    loop_model model = mixed_model(m->options);
    mock_record record = {0};
    loop ours, judge;

    model.options[1] = "64"; /* a message has several units */
    model.shapes[3][0] = 601;
    model.shapes[4][1] = 613; /* and a matrix has several tiles and bands */
    TALLY_TRY(loop_open(&ours, c, &model, mock_open(&record)));
    TALLY_TRY(loop_open(&judge, c, &model, NULL));
    for (int step = 0; step < 4; step++)
        TALLY_TRY(compare_step(&ours, &judge, step));
    loop_close(&judge);
    loop_close(&ours);
    return TALLY_OK;
}

Test(device_sync, results_are_those_of_the_exchange_on_a_flat_vector)
{
    for (const method *m = methods; m < methods + METHODS; m++)
        expect_ok(tally_launch(m->comm, compare_with_flat_vector, (void *)m));
}

/* ---- what send has read ---- */

/* With `overwrites`, the tensors change as soon as they are sent. */
static tally_status send_one_by_one(loop *l, bool overwrites)
{
    static const size_t order[] = {1, 4, 0, 5, 3};

    for (uint64_t step = 0; step < 3; step++) {
        for (size_t k = 0; k < sizeof order / sizeof *order; k++) {
            loop_fill(l, step, 1);
            for (size_t sent = 0; overwrites && step > 0 && sent < k; sent++)
                for (size_t i = 0; i < loop_count(l, order[sent]); i++)
                    loop_set(l, order[sent], i, 7);
            TALLY_TRY(loop_upload(l));
            if (step > 0) TALLY_TRY(loop_send(l, 0, 1, &order[k]));
        }
        TALLY_TRY(loop_summarize(l));
        TALLY_TRY(tally_sync_complete(l->sync, 0, l->summary, TALLY_SYNC_MEAN, 1));
        TALLY_TRY(loop_download(l));
    }
    return TALLY_OK;
}

static tally_status compare_with_overwritten(tally_comm *c, void *context)
{
    const method *m = context;
    const loop_model model = mixed_model(m->options);
    mock_record record = {0};
    loop kept, changed;

    TALLY_TRY(loop_open(&kept, c, &model, NULL));
    TALLY_TRY(loop_open(&changed, c, &model, mock_open(&record)));
    TALLY_TRY(send_one_by_one(&kept, false));
    TALLY_TRY(send_one_by_one(&changed, true));
    cr_expect(memcmp(kept.here, changed.here, kept.bytes) == 0, "%s", m->options[1]);
    loop_close(&changed);
    loop_close(&kept);
    return TALLY_OK;
}

Test(device_sync, a_program_may_reuse_a_tensor_that_it_has_sent)
{
    static const size_t chosen[] = {0, 5, 9, 13, 17};

    for (size_t k = 0; k < sizeof chosen / sizeof *chosen; k++)
        expect_ok(tally_launch(methods[chosen[k]].comm, compare_with_overwritten,
                               (void *)&methods[chosen[k]]));
}

/* ---- traffic and memory ---- */

static void replace_zeros(loop *l)
{
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        for (size_t i = 0; i < loop_count(l, t); i++)
            if (loop_get(l, t, i) == 0) loop_set(l, t, i, 1);
}

/* Zeros add a bit each way, and the ties of an even number of voters one on the way back. */
static tally_status count_bytes(tally_comm *c, void *context)
{
    const bool has_zeros = *(const bool *)context;
    const loop_model model = {
        .options = {"strategy",  "vote",   "bucket",   "256"   },
        .shapes = { {200, 784}, {1, 200}, {400, 200}, {1, 400}, {300, 400}, {1, 300}}
    };
    mock_record record = {0};
    loop l;

    TALLY_TRY(loop_open(&l, c, &model, mock_open(&record)));
    const double weights = (double)tally_sync_layout(l.sync)->length;
    const double limit = 0.4 + (has_zeros ? 2.0 / 8 : 0) + (c->size % 2 ? 0 : 1.0 / 8);

    loop_fill(&l, 0, 1);
    if (!has_zeros) replace_zeros(&l);
    for (int step = 0; step < 3; step++) {
        TALLY_TRY(loop_upload(&l));
        record.copied = 0;
        if (step > 0) TALLY_TRY(loop_send(&l, 0, 4, (size_t[]){5, 4, 3, 4}));
        TALLY_TRY(loop_summarize(&l));
        TALLY_TRY(
            tally_sync_complete(l.sync, 0, l.summary, TALLY_SYNC_SCALED_SIGNS, 1));
        tally_sync_optimizer_step(l.sync);
        cr_expect(step == 0 || (double)record.copied <= limit * weights, "%zu",
                  record.copied);
    }
    const double held = (double)(record.most_held - 2 * l.bytes);

    cr_expect(held <= 4.5 * weights, "%g", held);
    if (c->rank == 0)
        printf("bytes per weight: %.3f copied in a step, %.3f held on the device\n",
               (double)record.copied / weights, held / weights);
    loop_close(&l);
    return TALLY_OK;
}

Test(device_sync, the_vote_copies_only_bits_and_holds_little_beside_its_residual)
{
    expect_ok(tally_launch("sim:ranks=2", count_bytes, &(bool){false}));
    expect_ok(tally_launch("sim:ranks=2", count_bytes, &(bool){true}));
}

/* A rank's messages are those that it sends and receives. */
static tally_status compare_copies_with_messages(tally_comm *c, void *context)
{
    const method *m = context;
    const loop_model model = {
        .options = {m->options[0], m->options[1]},
        .shapes = { {400, 784}, {1, 400}, {400, 400}, {1, 400}, {300, 400}, {1, 300}}
    };
    const tally_traffic *traffic = &c->traffic[TALLY_EXCHANGE];
    mock_record record = {0};
    double ratio = 0;
    loop l;

    TALLY_TRY(loop_open(&l, c, &model, mock_open(&record)));
    for (uint64_t step = 0; step < 2; step++) {
        const uint64_t before = traffic->bytes_sent + traffic->bytes_received;

        loop_fill(&l, step, 1);
        replace_zeros(&l);
        TALLY_TRY(loop_upload(&l));
        record.copied = 0;
        TALLY_TRY(loop_reduce(&l, 0));
        ratio = (double)record.copied /
                (double)(traffic->bytes_sent + traffic->bytes_received - before);
    }
    const double held = (double)(record.most_held - 2 * l.bytes) /
                        (double)tally_sync_layout(l.sync)->length;

    cr_expect(ratio > 0.5 && ratio <= 1.2, "%s on %s: %g", m->options[1], m->comm,
              ratio);
    if (c->rank == 0)
        printf(
            "%s on %s: %.3f times the messages are copied, and %.2f bytes per weight held\n",
            m->options[1], m->comm, ratio, held);
    loop_close(&l);
    return TALLY_OK;
}

Test(device_sync, the_other_methods_copy_only_their_messages)
{
    static const method chosen[] = {
        {{"strategy", "allreduce"}},      {{"strategy", "powersgd"}},
        {{"compression", "bf16"}},        {{"compression", EIGHT_BITS}},
        {{"compression", "topk:k=0.01"}}, {{"compression", "chunk_topk"}}};

    for (size_t k = 0; k < 2 * sizeof chosen / sizeof *chosen; k++) {
        method m = chosen[k / 2];

        m.comm = k % 2 ? "sim:ranks=3" : "sim:ranks=2";
        expect_ok(tally_launch(m.comm, compare_copies_with_messages, &m));
    }
}

/* ---- mistakes of a program ---- */

static tally_status make_mistakes(tally_comm *c, void *)
{
    const loop_model model = mixed_model(methods[0].options);
    mock_record record = {0};
    loop l;

    for (int mistake = 0; mistake < 3; mistake++) {
        TALLY_TRY(loop_open(&l, c, &model, mock_open(&record)));
        loop_fill(&l, 0, 1);
        TALLY_TRY(loop_upload(&l));
        TALLY_TRY(loop_reduce(&l, 0));
        void *tensors[LOOP_TENSORS] = {mistake == 0 ? l.here : l.there + 1};

        if (mistake == 2) TALLY_TRY(loop_send(&l, 0, 1, (size_t[]){5}));
        if (mistake == 2)
            expect_fail(tally_sync_begin(l.sync, 0, &(tally_real *){NULL}), OPTION,
                        "began with tally_sync_send");
        l.is_on_device = false;
        expect_fail(mistake == 2
                        ? loop_summarize(&l)
                        : tally_sync_reduce_cuda(l.sync, 0, tensors, l.weights, NULL),
                    OPTION,
                    mistake == 0   ? "is not in the memory"
                    : mistake == 1 ? "is not a multiple of 4"
                                   : "on the mock and on the CPU");
        expect_fail(loop_reduce(&l, 0), OPTION, "has failed: close it");
        expect_fail(tally_sync_set_type(l.sync, LOOP_TENSORS, 0), OPTION,
                    "no tensor 6");
        loop_close(&l);
    }
    return TALLY_OK;
}

Test(device_sync, wrong_addresses_are_refused)
{
    expect_ok(tally_launch("self", make_mistakes, NULL));
}
