/* The general all-reduce: each type has its own arithmetic, and others are refused. */

#include "tally/collective.h"

#include "support/expect.h"

#include <math.h>

typedef struct results {
    int32_t sum, least;
    float product, largest;
} results;

static tally_status reduce_each(tally_comm *c, void *context)
{
    results r = {INT32_MAX, 1 - c->rank, 1.5F, c->rank == 1 ? NAN : 1};

    TALLY_TRY(tally_all_reduce(c, &r.sum, 1, TALLY_INT32, TALLY_ADD));
    TALLY_TRY(tally_all_reduce(c, &r.least, 1, TALLY_INT32, TALLY_LEAST));
    TALLY_TRY(tally_all_reduce(c, &r.product, 1, TALLY_FLOAT32, TALLY_MULTIPLY));
    TALLY_TRY(tally_all_reduce(c, &r.largest, 1, TALLY_FLOAT32, TALLY_LARGEST));
    ((results *)context)[c->rank] = r;
    return TALLY_OK;
}

Test(reduce, integers_wrap_and_nan_stays)
{
    results all[3];

    expect_ok(tally_launch("sim:ranks=3", reduce_each, all));
    for (int rank = 0; rank < 3; rank++) {
        cr_assert(all[rank].sum == INT32_MAX - 2);
        cr_assert(all[rank].least == -1);
        cr_assert(eq(flt, all[rank].product, 3.375F));
        cr_assert(isnan(all[rank].largest));
    }
}

static tally_status reduce_unknown_type(tally_comm *c, void *context)
{
    return tally_all_reduce(c, context, 1, (tally_kind)(TALLY_INT64 + 1), TALLY_ADD);
}

Test(reduce, an_unknown_type_is_refused)
{
    int64_t value = 0;

    expect_fail(tally_launch("sim:ranks=2", reduce_unknown_type, &value), OPTION,
                "is unknown");
}
