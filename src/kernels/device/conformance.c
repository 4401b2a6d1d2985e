/* conformance.c — compares a device's kernels with the host's.
 *
 * A sample holds all that the kernels read and write.  Each runs on the host's sample and on the
 * device's, and then the two must be equal in every byte, which also shows a write out of bounds.
 *
 * No result is NaN, whose bits differ.  No float is subnormal, since a program may have told its CPU to
 * flush them. */

#include "base/allocation.h"
#include "kernels/bits/half.h"
#include "kernels/device/device.h"
#include "kernels/random/random.h"

#include <string.h>

/* The tensors begin at odd addresses and coordinates, and each of the long ones has a full block. */
static const struct {
    size_t count;
    device_type type;
    bool exists, has_earlier;
} shapes[] = {
    {1101, DEVICE_FLOAT32,  true,  false},
    {3,    DEVICE_FLOAT16,  true,  true },
    {1030, DEVICE_BFLOAT16, true,  false},
    {70,   DEVICE_FLOAT32,  false, false},
    {1031, DEVICE_FLOAT16,  true,  false},
    {135,  DEVICE_BFLOAT16, true,  true },
    {67,   DEVICE_FLOAT64,  true,  true },
    {100,  DEVICE_FLOAT32,  true,  true },
};

enum { TENSORS = sizeof shapes / sizeof *shapes, LONGEST = 1101, LENGTH = 3537 };

enum { WORDS = (LENGTH + 63) / 64, SUM_BLOCK = 600, SUMS = 11 };

enum { UNITS = 2, SENDERS = 3, SIGN_BLOCK = 40, MESSAGE_WORDS = 64 };

typedef struct sample {
    double values[TENSORS][LONGEST + 1],
        earlier[TENSORS][LONGEST + 1]; /* of any type */
    tally_real flat[LENGTH], residual[LENGTH], scale[WORDS], sums[SUMS];
    uint64_t bits[WORDS], mask[WORDS], nonzero[WORDS], messages[SENDERS][MESSAGE_WORDS];
    unsigned char has_zeros[8];
    signs_unit units[UNITS];
    /* The rest has addresses, and is not compared. */
    device_tensor tensors[TENSORS], in_blocks[TENSORS];
} sample;

static const signs_unit units[UNITS] = {
    {{5, 1400},  0,   176},
    {{1500, 77}, 320, 336}
};

/* ---- the input ---- */

typedef struct generator {
    uint64_t seed, drawn;
} generator;

/* Of many sizes, and often zero. */
static float draw(generator *g)
{
    const uint64_t r = tally_random(g->seed, TALLY_FOR_ROUNDING, 0, g->drawn++);

    if (r % 8 == 0) return 0;
    return ldexpf((float)(int32_t)(r >> 32), -26 - (int)(r >> 8 & 15));
}

/* Returns the address of its second value. */
static void *second(double *values, device_type type)
{
    return (char *)values + device_type_bytes(type);
}

static void set_value(double *values, device_type type, size_t i, float x)
{
    const uint16_t half =
        type == DEVICE_FLOAT16 ? tally_fp16_from_float(x) : tally_bf16_from_float(x);
    char *at = second(values, type);

    if (type == DEVICE_FLOAT64)
        memcpy(at + i * sizeof(double), &(double){(double)x / 3}, sizeof(double));
    else if (type == DEVICE_FLOAT32)
        memcpy(at + i * sizeof x, &x, sizeof x);
    else
        memcpy(at + i * sizeof half, &half, sizeof half);
}

static void fill(sample *s, uint64_t seed)
{
    generator g = {seed};

    for (size_t t = 0; t < TENSORS; t++)
        for (size_t i = 0; i < shapes[t].count; i++) {
            set_value(s->values[t], shapes[t].type, i, draw(&g));
            set_value(s->earlier[t], shapes[t].type, i, draw(&g));
        }
    set_value(s->values[0], DEVICE_FLOAT32, 700, (float)INFINITY);
    for (size_t i = 0; i < LENGTH; i++)
        s->residual[i] = (tally_real)draw(&g);
    for (size_t i = 0; i < WORDS; i++)
        s->scale[i] = (tally_real)fabsf(draw(&g));
    memcpy(s->units, units, sizeof units);
}

/* Makes the tables of s describe its copy at the address `there`. */
static void describe_tensors(sample *s, sample *there)
{
    for (size_t t = 0, first = 0, block = 0; t < TENSORS; t++) {
        const device_type type = shapes[t].type;

        s->tensors[t] = s->in_blocks[t] = (device_tensor){
            {first, shapes[t].count},
            shapes[t].exists ? second(there->values[t], type) : NULL,
            shapes[t].has_earlier ? second(there->earlier[t], type) : NULL,
            (tally_real)(t + 1) / 7,
            type
        };
        s->in_blocks[t].span.first = block * SUM_BLOCK;
        first += shapes[t].count;
        block += (shapes[t].count + SUM_BLOCK - 1) / SUM_BLOCK;
    }
}

/* ---- the kernels, in an order in which each has an input ---- */

static tally_status run_magnitudes(device *d, sample *s)
{
    magnitudes_arguments a = {
        {s->in_blocks, TENSORS},
        0, SUM_BLOCK, false, s->sums
    };

    TALLY_TRY(device_run(d, KERNEL_magnitudes, &a, SUMS - 3));
    a.first = SUMS - 3;
    a.sums += a.first;
    a.squares = true;
    return device_run(d, KERNEL_magnitudes, &a, 3);
}

static tally_status run_load(device *d, sample *s)
{
    const load_arguments a = {
        {s->tensors, TENSORS     },
        {701,        LENGTH - 702},
        s->flat
    };

    return device_run(d, KERNEL_load, &a, device_items(a.span));
}

static tally_status run_sign_feedback(device *d, sample *s)
{
    sign_feedback_arguments a = {
        .tensors = {s->tensors, TENSORS},
        .span = {0,          128    },
        .bits = s->bits,
        .mask = s->mask,
        .gain = (tally_real)0.3,
        .lead = 4,
        .size = (tally_real)1.3,
        .limit = 3,
        .growth = 2,
        .nonzero = s->nonzero,
        .has_zeros = s->has_zeros
    };

    TALLY_TRY(device_run(d, KERNEL_sign_feedback, &a, device_items(a.span)));
    a.span = (tally_span){128, LENGTH - 128};
    a.residual = s->residual;
    a.scale = s->scale;
    return device_run(d, KERNEL_sign_feedback, &a, device_items(a.span));
}

static tally_status run_encode_signs(device *d, sample *s)
{
    for (size_t r = 0; r < SENDERS; r++) {
        const encode_signs_arguments a = {.units = s->units,
                                          .block = SIGN_BLOCK,
                                          .values = s->flat,
                                          .residual = s->residual,
                                          .messages = (unsigned char *)s->messages[r],
                                          .factor = (tally_real)1.7,
                                          .divisor = (tally_real)(2 * r + 1),
                                          .rate = (tally_real)0.6};

        TALLY_TRY(device_run(d, KERNEL_encode_signs, &a, UNITS));
    }
    return TALLY_OK;
}

static tally_status run_decode_signs(device *d, sample *s)
{
    const decode_signs_arguments a = {
        s->units, SIGN_BLOCK,          (const unsigned char *)s->messages,
        SENDERS,  sizeof *s->messages, s->flat};

    return device_run(d, KERNEL_decode_signs, &a, UNITS);
}

/* Each long tensor gets a part from bits, and a part from numbers. */
static tally_status run_store(device *d, sample *s)
{
    const device_tensors all = {s->tensors, TENSORS};
    const store_arguments runs[] = {
        {all,              {0, LENGTH}, .bits = s->bits, .mask = s->mask},
        {all, {64, 700},            .bits = s->bits},
        {all,       {1001, 600},.values = s->flat},
        {all,              {2752, 651},        .values = s->flat, .mask = s->nonzero},
        {all,                {3500, 30}                        },
    };

    for (size_t k = 0; k < sizeof runs / sizeof *runs; k++)
        TALLY_TRY(device_run(d, KERNEL_store, &runs[k], device_items(runs[k].span)));
    return TALLY_OK;
}

static const struct {
    device_kernel kernel;
    tally_status (*run)(device *d, sample *s);
} checks[] = {
    {KERNEL_magnitudes,    run_magnitudes   },
    {KERNEL_load,          run_load         },
    {KERNEL_sign_feedback, run_sign_feedback},
    {KERNEL_encode_signs,  run_encode_signs },
    {KERNEL_decode_signs,  run_decode_signs },
    {KERNEL_store,         run_store        },
};

static_assert(sizeof checks / sizeof *checks == DEVICE_KERNELS,
              "each kernel has a check");

/* ---- the comparison ---- */

/* copy: the host's view of `there`. */
static tally_status compare(device *d, sample *here, sample *copy, sample *there)
{
    const size_t bytes = offsetof(sample, tensors);

    *copy = *here;
    describe_tensors(here, here);
    describe_tensors(copy, there);
    TALLY_TRY(device_copy(d, DEVICE_UPLOAD, there, copy, sizeof *copy));
    for (size_t k = 0; k < DEVICE_KERNELS; k++) {
        TALLY_TRY(checks[k].run(&device_host, here));
        TALLY_TRY(checks[k].run(d, there));
        TALLY_TRY(device_copy(d, DEVICE_DOWNLOAD, copy, there, bytes));
        TALLY_TRY(device_wait(d));
        if (memcmp((const void *)here, (const void *)copy, bytes) != 0)
            return TALLY_FAIL(
                MISMATCH,
                "the kernel %s gives other results on %s than on the CPU: check the GPU, or use another version of its driver or of NVRTC",
                device_kernel_name(checks[k].kernel), d->name);
    }
    return TALLY_OK;
}

tally_status device_check_kernels(device *d, uint64_t seed)
{
    TALLY_SCOPED sample *samples = tally_allocate(2, sizeof *samples);
    sample *there;

    if (!samples) return TALLY_FAIL(MEMORY, "no memory to check %s", d->name);
    fill(samples, seed);
    TALLY_TRY(device_allocate(d, DEVICE_MEMORY, sizeof *there, (void *)&there));
    const tally_status status =
        device_finish(d, compare(d, &samples[0], &samples[1], there));

    device_release(d, DEVICE_MEMORY, there);
    return status;
}
