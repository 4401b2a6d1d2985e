/* reduce.c — a general all-reduce, in rank order.
 *
 *     v_i <- ((v_0,i + v_1,i) + v_2,i) + ...        or minimum, maximum, product
 *
 * Each rank owns a shard: it receives every rank's values, combines them and sends the
 * result to all; or, where one hop is faster, each combines all.  The result thus depends only on the inputs, for every type.  In a
 * large job, rank 0 combines a few values alone.  Long
 * sums of tally_real use sum.c, which is faster and may add in another order. */

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/collective/cost.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/sum.h"
#include "comm/process_group/reduction.h"
#include "comm/progress.h"

enum { REDUCE_TAG = 1900, MAX_ROOT_BYTES = 256 };

static const tally_pg_dtype dtypes[] = {[TALLY_FLOAT32] = TALLY_PG_FLOAT32,
                                        [TALLY_FLOAT64] = TALLY_PG_FLOAT64,
                                        [TALLY_INT32] = TALLY_PG_INT32,
                                        [TALLY_INT64] = TALLY_PG_INT64};
static const tally_pg_reduction operators[] = {[TALLY_ADD] = TALLY_PG_SUM,
                                               [TALLY_MULTIPLY] = TALLY_PG_PRODUCT,
                                               [TALLY_LEAST] = TALLY_PG_MIN,
                                               [TALLY_LARGEST] = TALLY_PG_MAX};

typedef struct reduction {
    tally_pg_call call;
    int ranks;
} reduction;

static tally_status combine(void *context, const void *const *inputs, size_t first,
                            size_t units, void *result)
{
    const reduction *r = context;

    (void)first;
    tally_pg_reduce(&r->call, inputs, r->ranks,
                    units * tally_pg_dtype_size(r->call.dtype), result);
    return TALLY_OK;
}

static tally_status sum_long_array(tally_comm *c, tally_real *v, size_t n)
{
    tally_sum sum = {0};
    tally_status status =
        tally_sum_open(&sum, c, TALLY_USER, REDUCE_TAG, TALLY_SUM_AUTO, n);

    status = tally_agree(c, status);
    if (!status) status = tally_sum_run(&sum, v, n);
    if (sum.task.comm) tally_sum_close(&sum);
    return status;
}

static tally_status reduce_at_root(tally_comm *c, reduction *r, void *v, size_t n)
{
    const size_t bytes = n * tally_pg_dtype_size(r->call.dtype);
    TALLY_SCOPED char *all = NULL;

    TALLY_TRY(tally_gather_to_root(c, v, bytes, &all));
    if (all) {
        TALLY_SCOPED const void **inputs =
            tally_allocate((size_t)c->size, sizeof *inputs);

        if (!inputs) return TALLY_FAIL(MEMORY, "no memory for %d inputs", c->size);
        for (int rank = 0; rank < c->size; rank++)
            inputs[rank] = all + (size_t)rank * bytes;
        combine(r, inputs, 0, n, v);
    }
    return tally_broadcast(c, 0, v, bytes);
}

tally_status tally_all_reduce(tally_comm *c, void *v, size_t n, tally_kind kind,
                              tally_operator how)
{
    const tally_kind real =
        sizeof(tally_real) == sizeof(float) ? TALLY_FLOAT32 : TALLY_FLOAT64;
    const size_t long_array = 1 << 14;
    tally_sharded s = {0};

    if ((unsigned)kind > TALLY_INT64 || (unsigned)how > TALLY_LARGEST)
        return TALLY_FAIL(OPTION,
                          "the type or the operator of an all-reduce is unknown");
    if (c->size == 1 || n == 0) return TALLY_OK;
    if (kind == real && how == TALLY_ADD && n >= long_array)
        return sum_long_array(c, v, n);
    reduction r = {
        {.dtype = dtypes[kind], .reduction = operators[how]},
        c->size
    };
    const size_t size = tally_pg_dtype_size(dtypes[kind]);

    if (c->size > TALLY_MAX_ALL_GATHER_RANKS && n * size <= MAX_ROOT_BYTES)
        return reduce_at_root(c, &r, v, n);
    tally_status status =
        tally_sharded_open_among(&s, c, tally_group_for(c, n * size, 1), TALLY_USER,
                                 REDUCE_TAG, size, size, n, combine, &r);
    status = tally_agree(c, status);
    tally_progress_enter(c);
    if (!status) status = tally_sharded_start(&s, v, v, n);
    if (!status) status = tally_sharded_wait(&s);
    tally_progress_leave(c);
    tally_sharded_close(&s);
    return status;
}
