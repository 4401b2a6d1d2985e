/* weights.c — the steps of tally/dist_optimizer.h on the host and on the mock: equal bits, little traffic, and failures. */

#include "tally/tally.h"

#include "api/dist_optimizer/dist_optimizer.h"
#include "device/mock.h"
#include "kernels/random/random.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum {
    MAX_RANKS = 3,
    STEPS = 14,
    RESTORE_STEP = 7,
    MERGE_STEP = 11,
    TENSORS = 3,
    OPTIONS = 12
};

#define EIGHT_BITS "qsgd:levels=127,norm=inf"

typedef struct method {
    const char *comm, *options[OPTIONS];
} method;

static const method rounds[] = {
    {"sim:ranks=2", {"strategy", "sparseloco", "mix.every", "3"}                   },
    {"sim:ranks=3",
     {"strategy", "sparseloco", "mix.every", "3", "exchange.form", "sharded"}      },
    {"sim:ranks=3",
     {"strategy", "sparseloco", "mix.every", "2", "mix.overlap", "0", "compression",
      "topk:k=0.05"}                                                               },
    {"sim:ranks=2",
     {"mix", "streaming:every=3,fragments=1,overlap=0", "exchange", "powersgd"}    },
    {"sim:ranks=2", {"strategy", "diloco", "mix.every", "2"}                       },
    {"sim:ranks=2", {"strategy", "diloco", "mix.every", "2", "compression", "bf16"}},
    {"sim:ranks=3", {"strategy", "diloco", "mix.every", "3", "compression", "bf16"}},
    {"sim:ranks=3",
     {"strategy", "diloco", "mix.every", "2", "compression", EIGHT_BITS}           },
    {"self",        {"strategy", "sparseloco", "mix.every", "3"}                   },
};

static const method servers[] = {
    {"sim:ranks=2", {"strategy", "async"}                                       },
    {"sim:ranks=2", {"strategy", "async", "compression", "bf16"}                },
    {"sim:ranks=3", {"strategy", "async", "compression", EIGHT_BITS}            },
    {"sim:ranks=3", {"strategy", "async", "compression", "topk:k=0.05"}         },
    {"sim:ranks=2", {"strategy", "async", "compression", "sign"}                },
    {"sim:ranks=2",
     {"strategy", "async", "optimizer", "adamw", "compression", "qsgd:levels=1"}},
    {"sim:ranks=2",
     {"strategy", "async", "compression", "ternary"}                            }, /* the last: it has no kernels */
};

enum {
    ROUNDS = sizeof rounds / sizeof *rounds,
    SERVERS = sizeof servers / sizeof *servers
};

/* ---- a program ---- */

typedef struct program {
    tally_comm *comm;
    const method *method;
    size_t rows, length;
    tally_dist_optimizer *optimizer;
    device *device;    /* the optimizer's; NULL: there is none */
    tally_real *w, *g; /* g follows w, here and there */
    tally_real *there;
} program;

static tally_status open_optimizer(program *p, mock_record *record)
{
    const size_t shapes[TENSORS][2] = {
        {p->rows, 67},
        {1,       5 },
        {41,      53}
    };

    TALLY_TRY(tally_dist_optimizer_new(&p->optimizer));
    TALLY_TRY(tally_dist_optimizer_set(p->optimizer, "optimizer", "sgd"));
    TALLY_TRY(
        tally_dist_optimizer_set(p->optimizer, "bucket", p->rows < 100 ? "8" : "256"));
    for (const char *const *option = p->method->options; *option; option += 2)
        TALLY_TRY(tally_dist_optimizer_set(p->optimizer, option[0], option[1]));
    for (size_t t = 0; t < TENSORS; t++)
        TALLY_TRY(tally_dist_optimizer_add(p->optimizer, (char[]){(char)('a' + t), 0},
                                           TALLY_WEIGHT, 2, shapes[t]));
    TALLY_TRY(tally_dist_optimizer_open(p->optimizer, p->comm, p->w));
    if (!record) return TALLY_OK;
    p->device = mock_open(record);
    TALLY_TRY(dist_use_device(p->optimizer, p->device));
    return device_allocate(p->device, DEVICE_MEMORY, 2 * p->length * sizeof *p->w,
                           (void *)&p->there);
}

static void close_optimizer(program *p)
{
    device_release(p->device, DEVICE_MEMORY, p->there);
    tally_dist_optimizer_close(p->optimizer);
    p->there = NULL;
    p->optimizer = NULL;
}

static tally_status open_program(program *p, tally_comm *c, const method *m,
                                 size_t rows, mock_record *record)
{
    *p = (program){c, m, rows, rows * 67 + 5 + (size_t)41 * 53};
    p->w = calloc(2 * p->length, sizeof *p->w);
    p->g = p->w + p->length;
    for (size_t i = 0; i < p->length; i++)
        p->w[i] = (tally_real)tally_random_uniform(1, TALLY_FOR_TESTS, 0, i);
    return open_optimizer(p, record);
}

static void close_program(program *p)
{
    close_optimizer(p);
    free(p->w);
}

/* Each rank has a quadratic loss of its own. */
static void compute_gradient(program *p, int step)
{
    for (size_t i = 0; i < p->length; i++)
        p->g[i] =
            p->w[i] - (tally_real)tally_random_uniform((uint64_t)step, TALLY_FOR_TESTS,
                                                       1 + (uint64_t)p->comm->rank, i);
}

/* The upload stays pending, like a backward pass.  *copied <- what the optimizer has copied. */
static tally_status step_on_mock(program *p, bool has_gradient,
                                 const mock_record *record, size_t *copied)
{
    const size_t bytes = p->length * sizeof *p->w;

    TALLY_TRY(device_copy(p->device, DEVICE_UPLOAD, p->there, p->w, 2 * bytes));
    const size_t before = record->copied;

    TALLY_TRY(tally_dist_optimizer_step_cuda(p->optimizer, 0.25,
                                             has_gradient ? p->there + p->length : NULL,
                                             p->there, NULL));
    *copied = record->copied - before;
    return device_finish(
        p->device, device_copy(p->device, DEVICE_DOWNLOAD, p->w, p->there, bytes));
}

static tally_status read_common_on_mock(program *p)
{
    TALLY_TRY(tally_dist_optimizer_common_cuda(p->optimizer, p->there, NULL));
    return device_finish(p->device, device_copy(p->device, DEVICE_DOWNLOAD, p->g,
                                                p->there, p->length * sizeof *p->g));
}

/* ---- equal bits ---- */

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
    uint64_t hashes[MAX_RANKS]; /* of the weights after each step, and of the states */
} history;

static bool is_on_mock(placement p, int rank, int step)
{
    return p == ON_MOCK || (p == MIXED_RANKS && rank % 2 == 0) ||
           (p == ALTERNATING && (step + rank) % 4) ||
           (p == RESTORED_ON_MOCK && step >= RESTORE_STEP) ||
           (p == RESTORED_ON_HOST && step < RESTORE_STEP);
}

static void record_bits(const program *p, history *h, const void *at, size_t bytes)
{
    h->hashes[p->comm->rank] =
        XXH3_64bits_withSeed(at, bytes, h->hashes[p->comm->rank]);
}

static bool has_server(const program *p)
{
    return p->optimizer->driver == &dist_asynchronous;
}

/* A server's state is complete only after finish.  Open gives all ranks the weights of rank 0. */
static tally_status reopen(program *p, history *h)
{
    const bool serves = has_server(p);
    TALLY_SCOPED void *state = NULL;
    size_t bytes;

    if (serves) TALLY_TRY(tally_dist_optimizer_finish(p->optimizer, p->w));
    TALLY_TRY(tally_dist_optimizer_save(p->optimizer, &state, &bytes));
    record_bits(p, h, state, bytes);
    close_optimizer(p);
    memcpy(p->g, p->w, p->length * sizeof *p->w);
    TALLY_TRY(open_optimizer(p, p->device ? &h->records[p->comm->rank] : NULL));
    memcpy(p->w, p->g, p->length * sizeof *p->w);
    return tally_dist_optimizer_restore(p->optimizer, state, bytes);
}

/* Every third step has no gradient.  Without a server, the program has then applied it itself. */
static tally_status take_step(program *p, history *h, int step)
{
    const bool has_gradient = step % 3 != 1;
    size_t copied;

    compute_gradient(p, step);
    for (size_t i = 0; !has_gradient && !has_server(p) && i < p->length; i++)
        p->w[i] -= p->g[i] / 8;
    if (has_server(p) && step == 3 && p->comm->rank == 0)
        p->g[9] = (tally_real)INFINITY;
    if (is_on_mock(h->placement, p->comm->rank, step))
        TALLY_TRY(step_on_mock(p, has_gradient, &h->records[p->comm->rank], &copied));
    else
        TALLY_TRY(tally_dist_optimizer_step(p->optimizer, 0.25,
                                            has_gradient ? p->g : NULL, p->w));
    record_bits(p, h, p->w, p->length * sizeof *p->w);
    if (has_server(p)) return TALLY_OK;
    TALLY_TRY(p->device && step % 2 ? read_common_on_mock(p)
                                    : tally_dist_optimizer_common(p->optimizer, p->g));
    record_bits(p, h, p->g, p->length * sizeof *p->g);
    return step == MERGE_STEP ? tally_dist_optimizer_merge(p->optimizer, p->w)
                              : TALLY_OK;
}

static tally_status take_steps(program *p, history *h)
{
    for (int step = 0; step < h->steps; step++) {
        if (step == RESTORE_STEP) TALLY_TRY(reopen(p, h));
        TALLY_TRY(take_step(p, h, step));
    }
    TALLY_TRY(tally_dist_optimizer_finish(p->optimizer, p->w));
    record_bits(p, h, p->w, p->length * sizeof *p->w);
    return TALLY_OK;
}

static tally_status run_history(tally_comm *c, void *context)
{
    history *h = context;
    program p;
    tally_status status = open_program(
        &p, c, h->method, 70, h->placement == ON_HOST ? NULL : &h->records[c->rank]);

    if (!status) status = take_steps(&p, h);
    if (status && p.device) status = device_finish(p.device, status);
    close_program(&p);
    return status;
}

static void expect_equal_bits(const method *methods, size_t count)
{
    for (const method *m = methods; m < methods + count; m++) {
        history host = {m, ON_HOST, STEPS};

        expect_ok(tally_launch(m->comm, run_history, &host));
        for (placement p = ON_MOCK; p < PLACEMENTS; p++) {
            history other = {m, p, STEPS};

            expect_ok(tally_launch(m->comm, run_history, &other));
            cr_expect(memcmp(host.hashes, other.hashes, sizeof host.hashes) == 0,
                      "method %td, placement %d", m - methods, (int)p);
        }
    }
}

Test(device_rounds, host_mock_and_mixed_ranks_give_equal_bits_also_after_a_restore)
{
    expect_equal_bits(rounds, ROUNDS);
}

/* Simulated ranks push in a fixed order. */
Test(device_worker, host_mock_and_mixed_ranks_give_equal_bits_also_after_a_restore)
{
    expect_equal_bits(servers, SERVERS);
}

/* ---- traffic ---- */

static uint64_t network_bytes(const tally_comm *c)
{
    uint64_t bytes = 0;

    for (int channel = 0; channel < TALLY_CHANNELS; channel++)
        bytes += c->traffic[channel].bytes_sent + c->traffic[channel].bytes_received;
    return bytes;
}

typedef struct traffic {
    const method *method;
    size_t copied[MAX_RANKS];
    uint64_t messages[MAX_RANKS];
} traffic;

/* Counts whole rounds.  A worker's messages include those for the server on its own rank. */
static tally_status count_bytes(tally_comm *c, void *context)
{
    enum { FIRST = 6, COUNTED = 6 };

    traffic *t = context;
    mock_record record = {0};
    uint64_t before = 0;
    program p;

    TALLY_TRY(open_program(&p, c, t->method, 4000, &record));
    for (int step = 0; step < FIRST + COUNTED; step++) {
        size_t copied;

        if (step == FIRST) before = network_bytes(c);
        compute_gradient(&p, step);
        TALLY_TRY(step_on_mock(&p, true, &record, &copied));
        if (step >= FIRST) t->copied[c->rank] += copied;
    }
    t->messages[c->rank] = network_bytes(c) - before;
    if (has_server(&p)) {
        const tally_codec *codec = p.optimizer->gpu.worker.pushes.plan.codec;

        t->messages[c->rank] =
            (uint64_t)2 * COUNTED *
            (codec ? tally_codec_bound(codec, p.length) : p.length * sizeof *p.w);
    }
    TALLY_TRY(tally_dist_optimizer_finish(p.optimizer, p.w));
    close_program(&p);
    return TALLY_OK;
}

static void expect_only_messages(const method *methods, size_t count)
{
    for (const method *m = methods; m < methods + count; m++) {
        traffic t = {m};

        expect_ok(tally_launch(m->comm, count_bytes, &t));
        const double ratio = (double)t.copied[0] / (double)t.messages[0];

        cr_expect(ratio > 0.5 && ratio <= 1.2, "method %td", m - methods);
        printf("copied bytes over the messages: %.3f on %s with", ratio, m->comm);
        for (const char *const *option = m->options; *option; option += 2)
            printf(" --%s %s", option[0], option[1]);
        printf("\n");
    }
}

Test(device_rounds, only_messages_are_copied)
{
    expect_only_messages(rounds, ROUNDS - 1);
}

Test(device_worker, only_messages_are_copied)
{
    expect_only_messages(servers, SERVERS - 1);
}

/* ---- failures ---- */

Test(device_weights, each_call_that_fails_ends_the_job_with_its_message)
{
    static const method *const chosen[] = {&rounds[7], &servers[4]};

    for (size_t k = 0; k < sizeof chosen / sizeof(const method *); k++) {
        history opening = {chosen[k], MIXED_RANKS, 0},
                whole = {chosen[k], MIXED_RANKS, 2};

        expect_ok(tally_launch(chosen[k]->comm, run_history, &opening));
        expect_ok(tally_launch(chosen[k]->comm, run_history, &whole));
        for (size_t call = opening.records[0].calls; call <= whole.records[0].calls;
             call++) {
            history h = {chosen[k], MIXED_RANKS, whole.steps,
                         .records[0].fails_at = call};

            cr_assert(tally_launch(chosen[k]->comm, run_history, &h) ==
                          TALLY_UNSUPPORTED,
                      "method %zu, call %zu: %s", k, call, tally_error_sentence());
            cr_assert(strstr(tally_error_sentence(), "of the mock fails") != NULL, "%s",
                      tally_error_sentence());
        }
    }
}

static tally_status make_mistakes(tally_comm *c, void *)
{
    mock_record record = {0};
    size_t copied;
    program p;

    TALLY_TRY(open_program(&p, c,
                           &(method){
                               .options = {"mix", "gossip"}
    },
                           70, &record));
    cr_expect(not(tally_dist_optimizer_takes_cuda(p.optimizer)));
    expect_fail(tally_dist_optimizer_step_cuda(p.optimizer, 1, NULL, p.there, NULL),
                UNSUPPORTED, "has no kernels");
    close_program(&p);

    TALLY_TRY(open_program(&p, c, &servers[1], 70, &record));
    expect_fail(tally_dist_optimizer_step_cuda(p.optimizer, 1, NULL, p.w, NULL), OPTION,
                "is not in the memory");
    TALLY_TRY(step_on_mock(&p, true, &record, &copied));
    p.w[p.length - 1] *= -1;
    expect_fail(step_on_mock(&p, true, &record, &copied), MISMATCH,
                "were changed between two steps");
    close_program(&p);

    TALLY_TRY(open_program(&p, c, &rounds[5], 70, &record));
    p.g[p.length - 1] = (tally_real)NAN;
    TALLY_TRY(step_on_mock(&p, true, &record, &copied));
    expect_fail(step_on_mock(&p, false, &record, &copied), DIVERGED, "not finite");
    close_program(&p);
    return TALLY_OK;
}

Test(device_weights, wrong_methods_addresses_and_values_are_refused)
{
    expect_ok(tally_launch("self", make_mistakes, NULL));
}
