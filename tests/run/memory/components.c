/* components.c — the memory plan against what an exchange allocates on many ranks. */

#include "run/memory/components.h"

#include "tally/tally.h"

#include "base/allocation.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "parallel/buckets/plan.h"
#include "parallel/exchange/exchange.h"
#include "plan/exchange/buckets.h"
#include "plan/plan.h"
#include "run/config/config.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

enum { MATRICES = 24 };

typedef struct comparison {
    const char *exchange, *codec, *bucket;
    double planned, allocated;
} comparison;

static tally_status allocate(const tally_config *o, tally_comm *c,
                             const tally_layout *layout, double *bytes)
{
    __attribute__((cleanup(tally_exchange_close)))
    tally_exchange x = {.codec = o->codec, .aggregate = o->aggregate};
    TALLY_SCOPED tally_span *buckets = NULL;
    size_t size, count;

    TALLY_TRY(plan_bucket_bytes(o, true, &size));
    TALLY_TRY(tally_plan(layout, size, &buckets, &count));
    const uint64_t before = tally_allocated_bytes();

    TALLY_TRY(tally_exchange_open(&x, o->exchange, c, layout, buckets, count, 1));
    *bytes = (double)(tally_allocated_bytes() - before);
    return TALLY_OK;
}

/* Only rank 0 opens the exchange: all of them would not fit in one process. */
static tally_status compare(tally_comm *c, void *context)
{
    __attribute__((cleanup(tally_layout_close))) tally_layout layout = {0};
    __attribute__((cleanup(tally_config_close))) tally_run run = {0};
    double bytes[COMPONENT_MEMORY_KINDS];
    comparison *r = context;

    TALLY_TRY(tally_comm_explore(c));
    if (c->rank != 0) return TALLY_OK;
    for (size_t i = 0; i < MATRICES; i++)
        TALLY_TRY(
            tally_layout_add(&layout, "w", TALLY_WEIGHT, 2, (size_t[]){768, 768}));
    TALLY_TRY(tally_run_set(&run, "exchange", r->exchange));
    TALLY_TRY(tally_run_set(&run, "codec", r->codec));
    TALLY_TRY(tally_run_set(&run, "bucket", r->bucket));
    TALLY_TRY(run_plan_resolve(&run));
    const memory_job job = {*run.options, .replicas = (size_t)c->size,
                            .ranks = c->size};

    TALLY_TRY(component_memory_measure(&job, &layout, 0, bytes));
    r->planned = bytes[OTHER_SHARED] + bytes[OTHER_PRIVATE] + bytes[COMPONENT_BUFFERS];
    return allocate(run.options, c, &layout, &r->allocated);
}

Test(component_memory, grows_with_the_ranks_as_the_allocations_do)
{
    static const int ranks[] = {3, 512};
    comparison cases[] = {
        {"vote",              "fp32",         "1024"   },
        {"vote",              "fp32",         "1000000"},
        {"gather:back=coded", "bf16",         "1024"   },
        {"gather",            "topk:k=0.001", "4096"   },
    };
    char spec[32];

    for (size_t i = 0; i < sizeof ranks / sizeof *ranks; i++)
        for (comparison *r = cases; r < cases + sizeof cases / sizeof *cases; r++) {
            /* Like the plan's placeholder, distant hosts take no routes around congestion. */
            snprintf(spec, sizeof spec, "sim:ranks=%d,alpha=0.01", ranks[i]);
            cr_assert_eq(tally_launch(spec, compare, r), TALLY_OK, "%s",
                         tally_error_sentence());
            cr_expect(
                fabs(r->planned / r->allocated - 1) < 0.2,
                "%s, %s, buckets of %s KiB, %d ranks: %.0f bytes planned, %.0f allocated",
                r->exchange, r->codec, r->bucket, ranks[i], r->planned, r->allocated);
        }
}
