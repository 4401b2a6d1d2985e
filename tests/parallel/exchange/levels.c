/* levels.c — exchange gather in two levels: its sums, its bytes and its error feedback. */

#include "parallel/exchange/levels.h"

#include "tally/dist_optimizer.h"
#include "tally/sync.h"

#include "base/allocation.h"
#include "comm/comm.h"
#include "parallel/codec/codec.h"
#include "parallel/exchange/cases.h"
#include "parallel/exchange/exchange.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

enum {
    RANKS = 6,
    BUCKETS = 6,
    BUCKET = 192,
    LENGTH = BUCKETS * BUCKET,
    SLOTS = 2,
    STEPS = 3
};

/* The ranks of a host are not neighbors, and the hosts have 3, 2 and 2 of them. */
static tally_status run_interleaved(tally_comm *c, void *context)
{
    tally_comm *mixed;

    TALLY_TRY(tally_comm_split(c, c->rank == 5 || c->rank == 8, c->rank % 3, &mixed));
    const tally_status status = exchange_case_run(mixed, context);

    tally_comm_close(mixed);
    return status;
}

Test(levels, conforms_on_equal_and_unequal_hosts)
{
    static const char *const specs[] = {
        "gather:levels=2,form=sharded",
        "gather:levels=2,form=all",
        "gather:levels=2,back=coded,warmup=1 codec=sign",
        "gather:levels=2,memory=dgc codec=topk:k=0.1",
        "gather:levels=2 codec=threshold:threshold=0.3",
        "gather:levels=2 codec=randk:k=0.3"};
    static const size_t lengths[] = {1, 705};

    for (size_t k = 0; k < sizeof specs / sizeof *specs; k++)
        for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
            exchange_case e = {specs[k], lengths[i], 64};

            expect_ok(tally_launch("sim:ranks=6,node=3", exchange_case_run, &e));
            expect_ok(tally_launch("sim:ranks=5,node=2", exchange_case_run, &e));
            expect_ok(tally_launch("sim:ranks=9,node=3,rendezvous=true",
                                   run_interleaved, &e));
        }
}

/* What several launches pass on, as a checkpoint would. */
typedef struct history {
    const char *spec, *codec;
    bool shares_residuals;
    uint64_t step, bytes, bytes_away;
    tally_network network;
    tally_real state[RANKS][SLOTS][LENGTH];
    double unsent[LENGTH]; /* all inputs minus all results */
} history;

static tally_status take_steps(tally_comm *c, void *context)
{
    history *h = context;
    tally_layout layout = {0};
    tally_span plan[BUCKETS];
    tally_exchange x = {.codec = h->codec};
    tally_real v[LENGTH];

    for (size_t k = 0; k < BUCKETS; k++)
        plan[k] = (tally_span){k * BUCKET, BUCKET};
    TALLY_TRY(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    TALLY_TRY(tally_exchange_open(&x, h->spec, c, &layout, plan, BUCKETS, 1));
    if (h->shares_residuals) TALLY_TRY(exchange_share_residuals(&x));
    for (size_t k = 0; k < x.state.count; k++)
        memcpy(x.state.at[k], h->state[c->rank][k], sizeof v);
    for (uint64_t step = h->step; step < h->step + STEPS; step++) {
        for (size_t i = 0; i < LENGTH; i++) {
            v[i] = exchange_case_value(c->rank, step, i);
            h->unsent[i] += (double)v[i];
        }
        TALLY_TRY(tally_exchange_all(&x, step, v));
        for (size_t i = 0; c->rank == 0 && i < LENGTH; i++)
            h->unsent[i] -= (double)v[i];
    }
    for (size_t k = 0; k < x.state.count; k++)
        memcpy(h->state[c->rank][k], x.state.at[k], sizeof v);
    h->bytes += c->traffic[TALLY_EXCHANGE].bytes_sent;
    h->bytes_away += c->traffic[TALLY_EXCHANGE].sent_away;
    h->network = tally_network_of(c);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return TALLY_OK;
}

/* A residual that stayed with its earlier owner would be one too many. */
static void continue_on(history *h, const char *comm, int max_residuals)
{
    expect_ok(tally_launch(comm, take_steps, h));
    h->step += STEPS;
    for (size_t i = 0; i < LENGTH; i++) {
        double held = 0;
        int count[SLOTS] = {0};

        for (int r = 0; r < RANKS; r++)
            for (int k = 0; k < SLOTS; k++) {
                held += (double)h->state[r][k][i];
                count[k] += h->state[r][k][i] != 0;
            }
        /* Some hundred roundings of values below 8. */
        const bool is_kept = fabs(held - h->unsent[i]) < 1e-4 &&
                             count[0] <= max_residuals && count[1] <= 1;

        cr_assert(is_kept, "%s, value %zu: %g of %g in %d and %d residuals", comm, i,
                  held, h->unsent[i], count[0], count[1]);
    }
}

Test(levels, residuals_follow_their_slices_to_another_placement)
{
    static history h = {"gather:levels=2,back=coded", "sign"};

    continue_on(&h, "sim:ranks=6,node=3", 2);
    continue_on(&h, "sim:ranks=6,node=2", 3);
    continue_on(&h, "sim:ranks=6,node=0", RANKS);
    continue_on(&h, "sim:ranks=6,node=4", 2);
    h.spec = "gather:back=coded";
    continue_on(&h, "sim:ranks=6,node=4", RANKS);
    h.spec = "gather:levels=2,back=coded";
    continue_on(&h, "sim:ranks=6,node=3", 2);
}

Test(levels, for_local_steps_the_ranks_of_a_host_hold_equal_residuals)
{
    static history h = {"gather:levels=2", "topk:k=0.1", .shares_residuals = true};

    continue_on(&h, "sim:ranks=6,node=2", RANKS);
    continue_on(&h, "sim:ranks=6,node=4,rendezvous=true", RANKS);
    for (int r = 1; r < RANKS; r++)
        cr_assert_arr_eq(h.state[r][0], h.state[r / 4 * 4][0], sizeof h.state[r][0]);
}

Test(levels, a_host_sends_what_one_rank_would_as_the_cost_model_says)
{
    static history one = {"gather:levels=2,back=coded", "bf16"}, two;
    const exchange_job job = {&two.network, one.codec, "mean", BUCKET, BUCKETS};
    exchange_cost cost;

    two = one;
    expect_ok(tally_launch("sim:ranks=3", take_steps, &one));
    expect_ok(tally_launch("sim:ranks=6,node=2", take_steps, &two));
    cr_assert(two.bytes_away == one.bytes_away);
    expect_ok(exchange_cost_of(two.spec, &job, &cost));
    cr_assert(fabs(cost.transfer.bytes * RANKS * STEPS - (double)two.bytes) < 1);
    cr_assert(fabs(cost.transfer.local * RANKS * STEPS -
                   (double)(two.bytes - two.bytes_away)) < 1);
}

/* ---- programs with their own loop, on two hosts ---- */

typedef struct program {
    const char *codec, *levels;
    void *state[RANKS];
    size_t state_bytes[RANKS];
    uint64_t bytes_away;
} program;

static tally_status step_with_sync(tally_comm *c, void *context)
{
    program *p = context;
    void **state = &p->state[c->rank];
    tally_sync *s;
    tally_real *g;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, "compression", p->codec));
    if (p->levels) TALLY_TRY(tally_sync_set(s, "exchange.levels", p->levels));
    TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    TALLY_TRY(tally_sync_open(s, c));
    if (*state) TALLY_TRY(tally_sync_restore(s, *state, p->state_bytes[c->rank]));
    TALLY_TRY(tally_sync_begin(s, 1, &g));
    TALLY_TRY(tally_sync_finish(s, &g));
    free(*state);
    *state = NULL;
    if (p->levels) TALLY_TRY(tally_sync_save(s, state, &p->state_bytes[c->rank]));
    p->bytes_away += c->traffic[TALLY_EXCHANGE].sent_away;
    tally_sync_close(s);
    return TALLY_OK;
}

static tally_status step_with_optimizer(tally_comm *c, void *context)
{
    program *p = context;
    tally_dist_optimizer *o;
    tally_real w[LENGTH] = {0}, g[LENGTH] = {1};

    TALLY_TRY(tally_dist_optimizer_new(&o));
    TALLY_TRY(tally_dist_optimizer_set(o, "compression", p->codec));
    TALLY_TRY(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    TALLY_TRY(tally_dist_optimizer_open(o, c, w));
    TALLY_TRY(tally_dist_optimizer_step(o, 1, g, w));
    p->bytes_away += c->traffic[TALLY_EXCHANGE].sent_away;
    TALLY_TRY(tally_dist_optimizer_finish(o, w));
    tally_dist_optimizer_close(o);
    return TALLY_OK;
}

static bool sends_16_bits_per_host(tally_body step, program *p)
{
    p->bytes_away = 0;
    expect_ok(tally_launch("sim:ranks=6,node=3", step, p));
    return p->bytes_away == 2 * sizeof(uint16_t) * LENGTH;
}

Test(levels, programs_get_two_levels_and_restore_a_flat_state)
{
    program p = {"bf16", "1"};

    cr_assert(not(sends_16_bits_per_host(step_with_sync, &p)));
    p.levels = NULL;
    cr_assert(sends_16_bits_per_host(step_with_sync, &p));
    cr_assert(sends_16_bits_per_host(step_with_optimizer, &p));
}

/* The bytes of a step with signs, after a restore if there is a state, which it then saves. */
static tally_status step_with_signs(tally_comm *c, const char *back, void **state,
                                    size_t *size, uint64_t *bytes)
{
    const uint64_t before = c->traffic[TALLY_EXCHANGE].sent_away;
    tally_sync *s;
    tally_real *g;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, "compression", "sign"));
    if (back) TALLY_TRY(tally_sync_set(s, "exchange.back", back));
    TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 1, &(size_t){6144}));
    TALLY_TRY(tally_sync_open(s, c));
    if (*state) TALLY_TRY(tally_sync_restore(s, *state, *size));
    free(*state);
    *state = NULL;
    TALLY_TRY(tally_sync_begin(s, 1, &g));
    TALLY_TRY(tally_sync_finish(s, &g));
    TALLY_TRY(tally_sync_save(s, state, size));
    tally_sync_close(s);
    *bytes = c->traffic[TALLY_EXCHANGE].sent_away - before;
    return TALLY_OK;
}

static tally_status compare_replies(tally_comm *c, void *unused)
{
    void *full = NULL, *fresh = NULL;
    size_t sizes[2] = {0};
    uint64_t bytes[4] = {0};

    (void)unused;
    TALLY_TRY(step_with_signs(c, "full", &full, &sizes[0], &bytes[0]));
    TALLY_TRY(step_with_signs(c, NULL, &full, &sizes[0], &bytes[1]));
    TALLY_TRY(step_with_signs(c, NULL, &fresh, &sizes[1], &bytes[2]));
    TALLY_TRY(step_with_signs(c, NULL, &fresh, &sizes[1], &bytes[3]));
    free(full);
    free(fresh);
    return bytes[1] == bytes[0] && 2 * bytes[2] < bytes[0] && bytes[3] == bytes[2]
               ? TALLY_OK
               : TALLY_FAIL(MISMATCH, "bytes %d, %d, %d and %d", (int)bytes[0],
                            (int)bytes[1], (int)bytes[2], (int)bytes[3]);
}

Test(levels, a_state_with_uncompressed_replies_continues_with_them)
{
    expect_ok(tally_launch("sim:ranks=6", compare_replies, NULL));
}

/* An option of the job that saves, and one of the job that restores. */
typedef struct partial_restore {
    const char *codec, *earlier[2], *later[2];
    int stateless; /* the rank */
} partial_restore;

static tally_status restore_on_some_ranks(tally_comm *c, void *context)
{
    const partial_restore *p = context;
    TALLY_SCOPED void *state = NULL;
    size_t size = 0;

    for (uint64_t step = 1; step <= 2; step++) {
        const char *const *option = state ? p->later : p->earlier;
        tally_real *g, first[LENGTH];
        tally_sync *s;

        TALLY_TRY(tally_sync_new(&s));
        if (p->codec) TALLY_TRY(tally_sync_set(s, "compression", p->codec));
        if (*option) TALLY_TRY(tally_sync_set(s, option[0], option[1]));
        TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
        TALLY_TRY(tally_sync_open(s, c));
        if (state && c->rank != p->stateless)
            TALLY_TRY(tally_sync_restore(s, state, size));
        TALLY_TRY(tally_sync_begin(s, 1, &g));
        for (size_t i = 0; i < LENGTH; i++)
            g[i] = (tally_real)sin((double)i + c->rank);
        TALLY_TRY(tally_sync_finish(s, &g));
        memcpy(first, g, sizeof first);
        TALLY_TRY(comm_broadcast(c, 0, first, sizeof first));
        if (tally_sync_steps(s) != step || memcmp(first, g, sizeof first) != 0)
            return TALLY_FAIL(MISMATCH, "rank %d differs", c->rank);
        if (!state) TALLY_TRY(tally_sync_save(s, &state, &size));
        tally_sync_close(s);
    }
    return TALLY_OK;
}

Test(levels, a_rank_without_a_state_follows_the_others)
{
    partial_restore cases[] = {
        {"bf16",  {"exchange.back", "full"}, {NULL},               0},
        {"sign",  {"exchange.back", "full"}, {NULL},               5},
        {"topk",  {"exchange.back", "full"}, {NULL},               2},
        {"randk", {NULL},                    {NULL},               0},
        {NULL,    {"exchange", "vote"},      {"strategy", "vote"}, 3},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect_ok(tally_launch("sim:ranks=6", restore_on_some_ranks, &cases[i]));
        expect_ok(tally_launch("sim:ranks=6,node=2", restore_on_some_ranks, &cases[i]));
    }
}

static tally_status open_compressor(tally_sync **s, tally_comm *c, const char *codec,
                                    const char *exchange)
{
    TALLY_TRY(tally_sync_new(s));
    TALLY_TRY(tally_sync_set(*s, "compression", codec));
    TALLY_TRY(tally_sync_set(*s, "exchange", exchange));
    TALLY_TRY(tally_sync_add(*s, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    return tally_sync_open(*s, c);
}

/* Every element of the gradient is `value`.  Adds those of the result to *total. */
static tally_status exchange_constant(tally_sync *s, tally_real value, double *total)
{
    tally_real *g;

    TALLY_TRY(tally_sync_begin(s, 1, &g));
    for (size_t i = 0; i < LENGTH; i++)
        g[i] = value;
    TALLY_TRY(tally_sync_finish(s, &g));
    for (size_t i = 0; i < LENGTH; i++)
        *total += (double)g[i];
    return TALLY_OK;
}

static tally_status restore_at_same_step(tally_comm *c, void *totals)
{
    double *total = (double *)totals + c->rank;
    tally_sync *s;
    void *state;
    size_t bytes;

    TALLY_TRY(open_compressor(&s, c, "topk:k=0.5", "gather:levels=1"));
    TALLY_TRY(exchange_constant(s, 1, total));
    TALLY_TRY(tally_sync_save(s, &state, &bytes));
    tally_sync_close(s);
    TALLY_TRY(open_compressor(&s, c, "topk:k=0.5", "gather:levels=2"));
    TALLY_TRY(exchange_constant(s, 0, total));
    TALLY_TRY(tally_sync_restore(s, state, bytes));
    free(state);
    for (int step = 0; step < STEPS; step++)
        TALLY_TRY(exchange_constant(s, 0, total));
    tally_sync_close(s);
    return TALLY_OK;
}

Test(levels, all_of_a_flat_residual_is_sent_after_a_restore_between_steps)
{
    double totals[RANKS] = {0};

    expect_ok(tally_launch("sim:ranks=6,node=3", restore_at_same_step, totals));
    cr_assert(fabs(totals[0] - RANKS * LENGTH) < 0.01, "%g was sent", totals[0]);
}

Test(levels, a_registered_compressor_must_ask_for_them)
{
    static tally_codec_ops silent, asking;

    silent = asking = tally_codec_bf16;
    silent.about.name = "silent";
    asking.about.name = "asking";
    asking.about.brings = "provides accepts_host_sums";
    expect_ok(tally_register_codec(&silent));
    expect_ok(tally_register_codec(&asking));
    cr_assert(not(sends_16_bits_per_host(step_with_sync, &(program){"silent"})));
    cr_assert(sends_16_bits_per_host(step_with_sync, &(program){"asking"}));
}

static tally_status check_replies(tally_comm *c, void *unused)
{
    const tally_real value = 1 + 0x1p-12f;
    double total = 0;
    tally_sync *s;

    (void)unused;
    TALLY_TRY(open_compressor(&s, c, "topk:k=1", "gather"));
    TALLY_TRY(exchange_constant(s, value, &total));
    tally_sync_close(s);
    return fabs(total - (double)value * c->size * LENGTH) <= 0
               ? TALLY_OK
               : TALLY_FAIL(MISMATCH, "the total is %.9g", total);
}

Test(levels, a_lossless_compressor_has_lossless_replies)
{
    expect_ok(tally_launch("sim:ranks=4", check_replies, NULL));
}

/* Each message fits float32, but their sum does not. */
static tally_status overflow_sum(tally_comm *c, void *statuses)
{
    tally_sync *s;

    TALLY_TRY(open_compressor(&s, c, "qsgd:norm=inf", "gather"));
    ((tally_status *)statuses)[c->rank] = exchange_constant(s, 0x1p127f, &(double){0});
    tally_sync_close(s);
    return TALLY_OK;
}

Test(levels, a_sum_that_overflows_is_a_divergence)
{
    tally_status statuses[4];

    expect_ok(tally_launch("sim:ranks=4", overflow_sum, statuses));
    for (int r = 0; r < 4; r++)
        cr_assert(eq(int, statuses[r], TALLY_DIVERGED));
}
