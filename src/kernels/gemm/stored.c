/* stored.c — converts stored values to tally_real. */

#include "kernels/gemm/stored.h"

#include "base/scalar.h"
#include "kernels/bits/half.h"
#include "kernels/quantized/quantized.h"

enum { BLOCK = TALLY_QUANTIZED_BLOCK };

const tally_quantized_ops *tally_stored_quantized(tally_stored_type type)
{
    static const tally_about *const *const compiled[] =
        TALLY_EACH_ISA(tally_quantized_members);

    return (const void *)compiled[tally_isa_used()][type - TALLY_STORED_QUANTIZED];
}

size_t tally_stored_stride(tally_stored_type type, size_t n)
{
    return type < TALLY_STORED_QUANTIZED ? n : tally_round_up(n, BLOCK);
}

size_t tally_stored_bytes(tally_stored_type type, size_t n)
{
    if (type < TALLY_STORED_QUANTIZED) return n * tally_stored_size(type);
    return tally_divide_up(n, BLOCK) * tally_stored_quantized(type)->block_bytes;
}

static void read_quantized(tally_stored s, size_t first, size_t n, tally_real *to)
{
    const tally_quantized_ops *type = tally_stored_quantized(s.type);
    const char *at = (const char *)s.at + first / BLOCK * type->block_bytes;
    float block[BLOCK];

    for (size_t i = first % BLOCK; n > 0; i = 0, at += type->block_bytes) {
        const size_t count = tally_min(BLOCK - i, n);

        type->dequantize(at, 1, block);
        for (size_t k = 0; k < count; k++)
            to[k] = (tally_real)block[i + k];
        to += count;
        n -= count;
    }
}

static uint16_t half_at(const char *at, size_t i)
{
    uint16_t half;

    memcpy(&half, at + i * sizeof half, sizeof half);
    return half;
}

void tally_stored_read(tally_stored s, size_t first, size_t n, tally_real *to)
{
    if (s.type >= TALLY_STORED_QUANTIZED) {
        read_quantized(s, first, n, to);
        return;
    }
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
