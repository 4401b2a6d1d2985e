/* reduce.c — a general all-reduce, in rank order.
 *
 *     v_i <- ((v_0,i + v_1,i) + v_2,i) + ...        or minimum, maximum, product
 *
 * Each rank owns a shard: it receives every rank's values, combines them and sends the
 * result to all.  The result thus depends only on the inputs, for every type.  Long
 * sums of tally_real use sum.c, which is faster and may add in another order. */

#include "tally/collective.h"

#include <string.h>

enum { REDUCE_TAG = 1900, BLOCK = 4096 }; /* BLOCK: bytes */

typedef struct reduction {
    tally_kind kind;
    tally_operator how;
    int ranks;
} reduction;

static size_t size_of(tally_kind kind)
{
    return kind == TALLY_FLOAT32 || kind == TALLY_INT32 ? 4 : 8;
}

/* to <- to `how` v, for n values of a type.  tally_pg_reduce gives the same bits, but widens
 * its values, and takes up to 7 times as long. */
#define COMBINE(type)                                                                    \
    do {                                                                                 \
        typedef type value;                                                              \
        value *a = to;                                                                   \
        const value *b = v;                                                              \
                                                                                         \
        for (size_t i = 0; i < n; i++)                                                   \
            a[i] = how == TALLY_ADD        ? (value)(a[i] + b[i])                        \
                   : how == TALLY_MULTIPLY ? (value)(a[i] * b[i])                        \
                   : how == TALLY_LEAST    ? (b[i] < a[i] || b[i] != b[i] ? b[i] : a[i]) \
                                        : (b[i] > a[i] || b[i] != b[i] ? b[i] : a[i]);   \
    } while (0)

static void combine_two(tally_kind kind, tally_operator how, void *to, const void *v,
                        size_t n)
{
    switch (kind) {
    case TALLY_FLOAT32:
        COMBINE(float);
        break;
    case TALLY_FLOAT64:
        COMBINE(double);
        break;
    case TALLY_INT32: /* unsigned, so that overflow wraps */
        if (how == TALLY_ADD || how == TALLY_MULTIPLY)
            COMBINE(uint32_t);
        else
            COMBINE(int32_t);
        break;
    case TALLY_INT64:
        if (how == TALLY_ADD || how == TALLY_MULTIPLY)
            COMBINE(uint64_t);
        else
            COMBINE(int64_t);
        break;
    }
}

/* Works in blocks, because the result overwrites this rank's own input. */
static tally_status combine(void *context, const void *const *inputs, size_t first,
                            size_t units, void *result)
{
    const reduction *r = context;
    const size_t size = size_of(r->kind);
    _Alignas(64) unsigned char block[BLOCK];

    (void)first;
    for (size_t at = 0; at < units * size; at += BLOCK) {
        size_t bytes = units * size - at < BLOCK ? units * size - at : BLOCK;

        memcpy(block, (const unsigned char *)inputs[0] + at, bytes);
        for (int k = 1; k < r->ranks; k++)
            combine_two(r->kind, r->how, block, (const unsigned char *)inputs[k] + at,
                        bytes / size);
        memcpy((unsigned char *)result + at, block, bytes);
    }
    return TALLY_OK;
}

static tally_status sum_long_array(tally_comm *c, tally_real *v, size_t n)
{
    tally_sum sum = {0};
    tally_status status =
        tally_sum_open(&sum, c, TALLY_USER, REDUCE_TAG, TALLY_SUM_AUTO, n);

    status = tally_agree(c, status);
    if (!status) status = tally_sum_start(&sum, v, n);
    if (!status) status = tally_sum_wait(&sum);
    if (sum.task.comm) tally_sum_close(&sum);
    return status;
}

tally_status tally_all_reduce(tally_comm *c, void *v, size_t n, tally_kind kind,
                              tally_operator how)
{
    const tally_kind real =
        sizeof(tally_real) == sizeof(float) ? TALLY_FLOAT32 : TALLY_FLOAT64;
    const size_t size = size_of(kind), long_array = 1 << 14;
    reduction r = {kind, how, c->size};
    tally_sharded s = {0};

    if ((unsigned)kind > TALLY_INT64 || (unsigned)how > TALLY_LARGEST)
        return TALLY_FAIL(OPTION,
                          "the type or the operator of an all-reduce is unknown");
    if (c->size == 1 || n == 0) return TALLY_OK;
    if (kind == real && how == TALLY_ADD && n >= long_array)
        return sum_long_array(c, v, n);
    tally_status status =
        tally_sharded_open(&s, c, TALLY_USER, REDUCE_TAG, size, size, n, combine, &r);
    status = tally_agree(c, status);
    if (!status) status = tally_sharded_start(&s, v, v, n);
    if (!status) status = tally_sharded_wait(&s);
    tally_sharded_close(&s);
    return status;
}
