/* stored.c — converts stored values to tally_real. */

#include "kernels/gemm/stored.h"

#include "kernels/bits/half.h"

static uint16_t half_at(const char *at, size_t i)
{
    uint16_t half;

    memcpy(&half, at + i * sizeof half, sizeof half);
    return half;
}

void tally_stored_read(tally_stored s, size_t first, size_t n, tally_real *to)
{
    const char *at = tally_stored_from(s, first).at;

    for (size_t i = 0; s.type == TALLY_STORED_BF16 && i < n; i++)
        to[i] = (tally_real)tally_bf16_to_float(half_at(at, i));
    for (size_t i = 0; s.type == TALLY_STORED_F16 && i < n; i++)
        to[i] = (tally_real)tally_fp16_to_float(half_at(at, i));
    for (size_t i = 0; s.type == TALLY_STORED_F32 && i < n; i++) {
        float x;

        memcpy(&x, at + i * sizeof x, sizeof x);
        to[i] = (tally_real)x;
    }
    for (size_t i = 0; s.type == TALLY_STORED_F64 && i < n; i++) {
        double x;

        memcpy(&x, at + i * sizeof x, sizeof x);
        to[i] = (tally_real)x;
    }
}
