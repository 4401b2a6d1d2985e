#include "parallel/codec/pass.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { N = 4096, GOLDEN = 192 };

static tally_real v[N], back[N];
static uint64_t message[PASS_MOST];

static void fill(int kind)
{
    for (size_t i = 0; i < N; i++)
        v[i] = codec_value(kind, i);
}

Test(chunk_topk, values_and_sizes_are_those_of_the_reference)
{
    static const char *const values[] = {"two_bit", "sign", "sigma", "fp32"};

    for (int i = 0; i < GOLDEN; i++)
        v[i] = (tally_real)(pow(sin(i * i), 3) * (1 + i / 50.0) + 0.1);
    for (size_t k = 0; k < sizeof values / sizeof *values; k++) {
        char text[64];
        size_t count;

        snprintf(text, sizeof text, "chunk_topk.%s", values[k]);
        json_t *reference = golden_open(text);
        double *q = golden_numbers(golden_at(reference, "q"), &count);

        snprintf(text, sizeof text, "chunk_topk:k=0.1,chunk=80,values=%s", values[k]);
        cr_assert(eq(sz, pass(text, 0, v, GOLDEN, message, back),
                     (size_t)golden_number(reference, "bytes", 0)));
        for (size_t i = 0; i < count; i++)
            cr_assert(epsilon_eq(dbl, (double)back[i], q[i], 1e-6), "%s: %zu", text, i);
        free(q);
        json_decref(reference);
    }
}

/* Kind 2 is mostly zeros, which tie. */
Test(chunk_topk, one_chunk_of_floats_is_topk_with_either_index_code)
{
    static tally_real want[N];

    for (int kind = 0; kind < CODEC_VALUES; kind++) {
        fill(kind);
        const size_t size = pass("topk:k=0.1", 0, v, N, message, want);

        cr_assert(eq(sz, size,
                     pass("chunk_topk:k=0.1,values=fp32,indices=plain", 0, v, N,
                          message, back)));
        cr_assert_arr_eq(back, want, sizeof want);
        pass("chunk_topk:k=0.1,values=fp32", 0, v, N, message, back);
        cr_assert_arr_eq(back, want, sizeof want);
    }
}

/* 128 of 4,096 indices have an entropy of 6.4 bits each. */
Test(chunk_topk, an_index_takes_less_than_7_bits)
{
    fill(0);
    cr_assert(
        le(sz, pass("chunk_topk", 0, v, N, message, back), 4 + 128 * (20 + 66) / 80));
}

/* Buffers are sized for the longest piece. */
Test(chunk_topk, the_bound_grows_with_the_count)
{
    for (int percent = 1; percent <= 100; percent++) {
        char spec[64];
        tally_codec k;

        snprintf(spec, sizeof spec, "chunk_topk:chunk=700,values=sign,k=%g",
                 percent / 100.0);
        expect_ok(tally_codec_open(&k, spec, N, 1, 0));
        for (size_t n = 1; n < 1500; n++)
            if (tally_codec_bound(&k, n) > tally_codec_bound(&k, n + 1))
                cr_fatal("%s: %zu values", spec, n);
        tally_codec_close(&k);
    }
}

Test(chunk_topk, refuses_damaged_messages)
{
    static const char spec[] = "chunk_topk:k=0.1";

    fill(0);
    size_t size = pass(spec, 0, v, N, message, back);

    expect_fail(pass_back(spec, message, size - 1, N), FORMAT, "truncated");
    expect_fail(pass_back(spec, message, size + 1, N), FORMAT, "continues");
    memset((unsigned char *)message + 4, 0, 100);
    expect_fail(pass_back(spec, message, size, N), FORMAT, "index");

    tally_codec k;
    v[77] = (tally_real)NAN;
    expect_ok(tally_codec_open(&k, spec, N, 1, 0));
    expect_fail(tally_codec_round(&k, (tally_piece){.count = N}, v, message), FORMAT,
                "not finite");
    tally_codec_close(&k);
}

/* Three sections, the last one short.  A chunk's values do not depend on its section. */
Test(chunk_topk, a_long_message_holds_the_values_of_its_chunks)
{
    enum { LONG = 130 * N + 77 };

    static tally_real x[LONG], y[LONG];
    static uint64_t bytes[LONG / 8];
    const tally_piece all = {.count = LONG};
    tally_codec k;
    size_t size;

    for (size_t i = 0; i < LONG; i++)
        x[i] = (tally_real)sin((double)i * (double)(i % 97));
    expect_ok(tally_codec_open(&k, "chunk_topk", LONG, 1, 0));
    cr_assert(le(sz, tally_codec_bound(&k, LONG), sizeof bytes));
    expect_ok(tally_codec_encode(&k, all, x, bytes, &size));
    expect_ok(tally_codec_decode(&k, all, bytes, size, y));
    for (size_t at = 0; at < LONG; at += N) {
        const size_t n = LONG - at < N ? LONG - at : N;

        pass("chunk_topk", 0, x + at, n, message, back);
        cr_assert_arr_eq(back, y + at, n * sizeof *y, "chunk at %zu", at);
    }

    expect_fail(tally_codec_decode(&k, all, bytes, 15, y), FORMAT, "truncated");
    expect_fail(tally_codec_decode(&k, all, bytes, size - 1, y), FORMAT, "truncated");
    bytes[1]++;
    expect_fail(tally_codec_decode(&k, all, bytes, size, y), FORMAT, "continues");
    bytes[1] = UINT64_MAX;
    expect_fail(tally_codec_decode(&k, all, bytes, size, y), FORMAT, "truncated");
    tally_codec_close(&k);
}
