/* checked_calls.h — blocking collectives whose arguments differ between the ranks. */

#ifndef TALLY_TESTS_COMM_CHECKED_CALLS_H
#define TALLY_TESTS_COMM_CHECKED_CALLS_H

#include "tally/collective.h"
#include "tally/process_group.h"

#include "base/allocation.h"
#include "base/status.h"

#include <stdio.h>
#include <string.h>

enum { LONG_CALL = 20000, CALLS = 15 };

static const char *const call_texts[CALLS] = {
    "\"barrier\"",
    "all_reduce (SUM) of float32 values",
    "all_reduce (SUM) of 1 float32 value",
    "all_reduce (SUM) of 1 int32 value",
    "all_reduce (MAX) of 1 float32 value",
    "all_reduce (SUM) of 2 float32 values",
    "all_reduce (SUM) of 1 float64 value",
    "all_reduce (SUM) of 20000 float32 values",
    "broadcast of 4 byte values with root 0",
    "broadcast of 4 byte values with root 1",
    "broadcast of 20000 byte values with root 0",
    "there is no rank -1",
    "all_gather of 4 byte values",
    "all_gather of 100 byte values",
    "\"a matrix\""};

static tally_status make_call(tally_comm *c, int call, float *v)
{
    const tally_pg_call sum = {TALLY_PG_ALL_REDUCE, TALLY_PG_FLOAT32,
                               .output_count = 1};

    switch (call) {
    case 0:
        return tally_barrier(c);
    case 1:
        return tally_all_reduce(c, v, 0, TALLY_FLOAT32, TALLY_ADD);
    case 2:
        return tally_all_reduce(c, v, 1, TALLY_FLOAT32, TALLY_ADD);
    case 3:
        return tally_all_reduce(c, v, 1, TALLY_INT32, TALLY_ADD);
    case 4:
        return tally_all_reduce(c, v, 1, TALLY_FLOAT32, TALLY_LARGEST);
    case 5:
        return tally_all_reduce(c, v, 2, TALLY_FLOAT32, TALLY_ADD);
    case 6:
        return tally_all_reduce(c, v, 1, TALLY_FLOAT64, TALLY_ADD);
    case 7:
        return tally_all_reduce(c, v, LONG_CALL, TALLY_FLOAT32, TALLY_ADD);
    case 8:
        return tally_broadcast(c, 0, v, 4);
    case 9:
        return tally_broadcast(c, 1, v, 4);
    case 10:
        return tally_broadcast(c, 0, v, LONG_CALL);
    case 11:
        return tally_broadcast(c, -1, v, 4);
    case 12:
        return tally_gather_all(c, v, 4, v);
    case 13:
        return tally_gather_all(c, v, 100, v);
    default:
        return tally_pg_run(c, &sum, v, 4, "a matrix");
    }
}

/* The last rank makes call b, and the others call a. */
static tally_status expect_mismatch(tally_comm *c, int a, int b, float *v)
{
    const tally_status status = make_call(c, c->rank < c->size - 1 ? a : b, v);
    const char *text = tally_error_sentence();
    char last[32];
    bool is_right = status == TALLY_MISMATCH;

    snprintf(last, sizeof last, "rank %d called", c->size - 1);
    is_right = is_right && strstr(text, last) && strstr(text, "rank 0 called") &&
               strstr(text, call_texts[a]) && strstr(text, call_texts[b]);
    for (size_t i = 0; i < LONG_CALL; i++)
        is_right = is_right && v[i] == (float)c->rank;
    if (is_right) return TALLY_OK;
    fprintf(stderr, "%s\n", text);
    return TALLY_FAIL(CORRUPT, "calls %d and %d gave status %d", a, b, (int)status);
}

/* Around the length up to which data travel with the signature. */
static tally_status expect_right_values(tally_comm *c, int32_t *v)
{
    const int root = c->size - 1;
    bool is_right = true;

    for (int n = 1; n <= 15; n += 7) {
        for (int i = 0; i < 3 * n; i++)
            v[i] = c->rank - i;
        TALLY_TRY(tally_all_reduce(c, v, (size_t)n, TALLY_INT32, TALLY_ADD));
        TALLY_TRY(tally_broadcast(c, root, v + n, (size_t)n * sizeof *v));
        for (int i = 0; i < n; i++)
            is_right = is_right && v[i] == c->size * root / 2 - c->size * i &&
                       v[n + i] == root - n - i && v[2 * n + i] == c->rank - 2 * n - i;
        TALLY_TRY(tally_gather_all(c, v + 2 * n, (size_t)n * sizeof *v, v));
        for (int i = 0; i < c->size * n; i++)
            is_right = is_right && v[i] == i / n - 2 * n - i % n;
    }
    return is_right ? TALLY_OK : TALLY_FAIL(CORRUPT, "equal calls gave wrong values");
}

/* Tries the pairs of calls that are a multiple of `stride` apart. */
static tally_status check_different_calls(tally_comm *c, int stride)
{
    TALLY_SCOPED float *v = tally_allocate(LONG_CALL, sizeof *v);
    TALLY_SCOPED int32_t *integers = tally_allocate(LONG_CALL, sizeof *integers);

    if (!v || !integers) return TALLY_FAIL(MEMORY, "no memory for the vectors");
    for (size_t i = 0; i < LONG_CALL; i++)
        v[i] = (float)c->rank;
    for (int a = 0; a < CALLS; a++)
        for (int b = a + stride; b < CALLS; b += stride)
            TALLY_TRY(expect_mismatch(c, a, b, v));
    return expect_right_values(c, integers);
}

#endif
