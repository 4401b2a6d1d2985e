/* gradient_sync.c — three buckets of 64 values, summed over two simulated ranks. */

#include "parallel/buckets/gradient_sync.h"

#include "tally/tally.h"

#include "parallel/exchange/exchange.h"
#include "support/expect.h"

enum { BUCKET = 64, BUCKETS = 3, LENGTH = BUCKET * BUCKETS };

typedef struct fixture {
    tally_real g[LENGTH];
    size_t produced, consumed; /* values so far, from the end */
} fixture;

static tally_status produce(void *context, tally_span bucket, tally_view *v)
{
    fixture *f = context;

    f->produced += bucket.count;
    cr_assert(eq(sz, bucket.first, LENGTH - f->produced));
    *v = (tally_view){.values = f->g};
    return TALLY_OK;
}

/* Rank r has sent (r + 1) i. */
static tally_status consume(void *context, tally_span part, tally_view sum)
{
    fixture *f = context;

    f->consumed += part.count;
    cr_assert(eq(sz, part.first, LENGTH - f->consumed));
    for (size_t i = part.first; i < part.first + part.count; i++)
        cr_assert(eq(sz, (size_t)sum.values[i], 3 * i));
    return TALLY_OK;
}

static void take_round(gradient_sync *s, uint64_t round, int rank)
{
    fixture *f = s->context;
    tally_real *g;

    f->produced = f->consumed = 0;
    expect_ok(gradient_sync_begin(s, round, 0.1, &g));
    for (size_t i = 0; i < LENGTH; i++)
        g[i] = (tally_real)((size_t)(rank + 1) * i);
    expect_ok(gradient_sync_ready(s, BUCKET + 1)); /* inside the second bucket */
    cr_assert(eq(sz, f->produced, BUCKET));
    for (int again = 0; again < 2; again++) { /* the second call does nothing */
        expect_ok(gradient_sync_finish(s, consume, f));
        cr_assert(eq(sz, f->produced, LENGTH));
        cr_assert(eq(sz, f->consumed, LENGTH));
    }
}

static tally_status body(tally_comm *c, void *context)
{
    const tally_span plan[BUCKETS] = {
        {0,               BUCKET},
        {BUCKET,          BUCKET},
        {LENGTH - BUCKET, BUCKET}
    };
    fixture f = {0};
    tally_layout layout = {0};
    tally_exchange x = {0};
    gradient_sync s = {
        .exchange = &x, .buffer = f.g, .produce = produce, .context = &f};

    (void)context;
    expect_ok(tally_layout_add(&layout, "w", TALLY_BIAS, 1, (size_t[]){LENGTH}));
    expect_ok(tally_exchange_open(&x, "allreduce", c, &layout, plan, BUCKETS, 1));
    take_round(&s, 0, c->rank);
    take_round(&s, 1, c->rank);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return TALLY_OK;
}

Test(gradient_sync, sends_whole_buckets_and_delivers_the_last_first)
{
    expect_ok(tally_launch("sim:ranks=2", body, NULL));
}
