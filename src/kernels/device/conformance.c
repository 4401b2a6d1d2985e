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

enum { WORDS = (LENGTH + 63) / 64, SUM_BLOCK = 600, SUMS = 11, LAST_INFINITE = 1100 };

/* The units tile a part of the flat vector.  The first two are one selection, and the last another. */
enum {
    UNITS = 3,
    SELECTIONS = 2,
    SCALE_BLOCK = 40,
    LEVELS = 15,
    ENTRIES = 100,
    MESSAGE_WORDS = 512
};

/* Of the matrices below. */
enum { MATRICES = 3, P_VALUES = 1118, Q_VALUES = 3210, PARTIALS = 3240 };

typedef struct sample {
    double values[TENSORS][LONGEST + 1],
        earlier[TENSORS][LONGEST + 1]; /* of any type */
    tally_real flat[LENGTH], residual[LENGTH], other[LENGTH], scale[WORDS], sums[SUMS];
    uint64_t bits[WORDS], mask[WORDS], nonzero[WORDS], messages[MESSAGE_WORDS];
    tally_real last_infinite[LAST_INFINITE];
    uint16_t halves[2][LENGTH + 1];
    unsigned char has_zeros[8], flags[8];
    tally_real p[P_VALUES], q[Q_VALUES], partials[PARTIALS];
    uint32_t cuts[SELECTIONS], indices[ENTRIES];
    unit_counts counts[UNITS];
    float entries[ENTRIES];
    unsigned char codes[ENTRIES];
    device_unit units[UNITS];
    device_selection selections[SELECTIONS];
    transposed_part parts[2];
    low_rank_matrix matrices[MATRICES + 1];
    /* The rest has addresses, and is not compared. */
    device_tensor tensors[TENSORS], in_blocks[TENSORS];
} sample;

static const device_unit units[UNITS] = {
    {{705, 640}, 0,    3600, 0},
    {{1345, 90}, 2560, 3700, 0},
    {{1500, 77}, 2944, 3800, 1}
};

static const device_selection selections[SELECTIONS] = {
    {{705, 730}, 70, 0, 2, 0,  0   },
    {{1500, 77}, 9,  2, 1, 70, 1000}
};

static const transposed_part parts[2] = {
    {{3, 100},  {3, 170}},
    {{103, 70}, {3, 170}}
};

/* They begin after the infinite value.  One has two tiles in a row, one no factors, and one two bands. */
static const low_rank_matrix matrices[MATRICES + 1] = {
    {{701, 1590}, 3, 530, 6, 0, 0, 128, 0, {0, 0, 0}},
    {{2291, 1040},        2, 1024, 0, 18, 3180, 128, 3180, {3, 2, 7}},
    {{3331, 200},          20, 10, 3, 1058, 3180, 16, 3180, {5, 2, 7}},
    {.first_item = {25, 4, 8}       },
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
    for (size_t i = 0; i < LENGTH; i++) {
        s->residual[i] = (tally_real)draw(&g);
        s->other[i] = (tally_real)draw(&g);
    }
    for (size_t i = 0; i < Q_VALUES; i++)
        s->q[i] = (tally_real)draw(&g) / 256;
    for (size_t i = 0; i < WORDS; i++)
        s->scale[i] = (tally_real)fabsf(draw(&g));
    s->last_infinite[LAST_INFINITE - 1] = (tally_real)INFINITY;
    memcpy(s->units, units, sizeof units);
    memcpy(s->selections, selections, sizeof selections);
    memcpy(s->parts, parts, sizeof parts);
    memcpy(s->matrices, matrices, sizeof matrices);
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
    const device_tensors all = {s->tensors, TENSORS};
    const tally_span span = {701, LENGTH - 702};
    const load_arguments runs[] = {
        {all,   span,         s->flat        },
        { all, span, NULL, s->halves[0], DEVICE_BFLOAT16},
        { all, span, NULL,  s->halves[1], DEVICE_FLOAT16}
    };

    for (size_t k = 0; k < sizeof runs / sizeof *runs; k++)
        TALLY_TRY(device_run(d, KERNEL_load, &runs[k], device_items(span)));
    return TALLY_OK;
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

/* ---- flat vectors ---- */

static const tally_span most_values = {3, LENGTH - 5};

static tally_status run_combine(device *d, sample *s)
{
    const combine_arguments by_units = {.units = s->units,
                                        .to = s->other,
                                        .y = s->other,
                                        .scale = 2,
                                        .factor = -1,
                                        .divisor = 3};

    TALLY_TRY(
        device_add(d, most_values, s->other, (tally_real)0.3, s->residual, s->other));
    return device_run(d, KERNEL_combine, &by_units, UNITS);
}

/* The partial sums are still zero. */
static tally_status run_inspect(device *d, sample *s)
{
    const inspect_arguments runs[] = {
        {most_values,        s->flat,          NULL,        s->flags    },
        {most_values,        s->flat,          s->flat,     s->flags + 1},
        {{0, LAST_INFINITE}, s->last_infinite, NULL,        s->flags + 2},
        {{0, LAST_INFINITE}, s->last_infinite, s->partials, s->flags + 3}
    };

    for (size_t k = 0; k < sizeof runs / sizeof *runs; k++)
        TALLY_TRY(device_run(d, KERNEL_inspect, &runs[k], device_items(runs[k].span)));
    return TALLY_OK;
}

static tally_status run_transpose(device *d, sample *s)
{
    TALLY_TRY(device_run(d, KERNEL_transpose,
                         &(transpose_arguments){s->parts, s->flat, s->other, 13, false},
                         2));
    return device_run(d, KERNEL_transpose,
                      &(transpose_arguments){s->parts, s->residual, s->flat, 13, true},
                      2);
}

static tally_status run_descend(device *d, sample *s)
{
    descend_arguments a = {most_values, s->other,        NULL,
                           s->flat,     (tally_real)0.7, (tally_real)0.9};

    TALLY_TRY(device_run(d, KERNEL_descend, &a, device_items(a.span)));
    a.m = s->residual;
    return device_run(d, KERNEL_descend, &a, device_items(a.span));
}

static tally_status run_round_change(device *d, sample *s)
{
    const round_change_arguments a = {
        most_values,
        {s->other, s->residual, (tally_real)0.3},
        s->flat,
        s->residual,
        s->other
    };

    return device_run(d, KERNEL_round_change, &a, device_items(a.span));
}

static tally_status run_round_merge(device *d, sample *s)
{
    round_merge_arguments a = {
        most_values,
        {s->residual, s->flat, (tally_real)0.3},
        s->other,
        s->residual,
        (tally_real)0.4
    };

    TALLY_TRY(device_run(d, KERNEL_round_merge, &a, device_items(a.span)));
    a.y.unsent = a.sent = NULL;
    return device_run(d, KERNEL_round_merge, &a, device_items(a.span));
}

/* ---- PowerSGD ---- */

static tally_status run_add_residual(device *d, sample *s)
{
    const add_residual_arguments a = {
        {s->tensors, TENSORS     },
        {701,        LENGTH - 707},
        s->residual,           s->other,
        (tally_real)0.01,      s->mask,
        s->has_zeros + 4
    };

    return device_run(d, KERNEL_add_residual, &a,
                      device_items(add_residual_words(a.span)));
}

static tally_status run_low_rank(device *d, sample *s, device_kernel kernel)
{
    const low_rank_item kind = kernel == KERNEL_multiply_columns ? LOW_RANK_TILES
                               : kernel == KERNEL_sum_bands      ? LOW_RANK_SUMS
                                                                 : LOW_RANK_ROWS;
    const low_rank_arguments a = {
        s->matrices,
        MATRICES,
        0,
        s->other,
        s->p,
        s->q,
        s->partials,
        s->other,
        (tally_real)0.6,
        (tally_real)0.25,
        {s->tensors, TENSORS},
        s->nonzero
    };

    return device_run(d, kernel, &a, matrices[MATRICES].first_item[kind]);
}

/* ---- messages ---- */

static device_coding coding_of(sample *s, bool decodes, bool adds)
{
    return (device_coding){s->units,
                           0,
                           decodes ? s->residual : s->flat,
                           (unsigned char *)s->messages,
                           (tally_real)0.75,
                           adds};
}

/* Each unit has other options. */
static tally_status run_dense(device *d, sample *s, device_kernel kernel)
{
    const bool decodes = kernel == KERNEL_decode_floats ||
                         kernel == KERNEL_decode_signs || kernel == KERNEL_decode_qsgd;
    static const device_type types[UNITS] = {DEVICE_BFLOAT16, DEVICE_FLOAT16,
                                             DEVICE_FLOAT32};

    for (size_t first = 0; first < UNITS; first++) {
        dense_arguments a = {
            coding_of(s, decodes, first == 1),
            {types[first], SCALE_BLOCK, first == 2, LEVELS},
            5,
            7,
            TALLY_FOR_ROUNDING
        };

        a.coding.first = first;
        TALLY_TRY(device_run(d, kernel, &a, 1));
    }
    return TALLY_OK;
}

static tally_status run_sparse_at(device *d, sample *s, device_kernel kernel,
                                  unsigned shift)
{
    const bool by_selection = kernel == KERNEL_cut_largest ||
                              kernel == KERNEL_write_chunks ||
                              kernel == KERNEL_read_chunks;
    const sparse_arguments a = {
        coding_of(s, kernel == KERNEL_read_entries || kernel == KERNEL_read_chunks,
                  false),
        s->selections,
        s->cuts,
        s->counts,
        {s->indices, s->entries,     s->codes},
        {TALLY_SIGN_AND_MAGNITUDE,          true},
        shift
    };

    return device_run(d, kernel, &a, by_selection ? SELECTIONS : UNITS);
}

/* After the first counts, cut_largest also takes the later ones. */
static tally_status run_sparse(device *d, sample *s, device_kernel kernel)
{
    unsigned shift = CUT_FIRST_SHIFT;

    TALLY_TRY(run_sparse_at(d, s, kernel, shift));
    while (kernel == KERNEL_cut_largest && shift > 0) {
        shift = cut_next_shift(shift);
        TALLY_TRY(run_sparse_at(d, s, KERNEL_count_largest, shift));
        TALLY_TRY(run_sparse_at(d, s, kernel, shift));
    }
    return TALLY_OK;
}

/* ---- the result ---- */

/* Each long tensor gets a part from bits, and a part from numbers. */
static tally_status run_store(device *d, sample *s)
{
    const device_tensors all = {s->tensors, TENSORS};
    const store_arguments runs[] = {
        {all,                 {0, LENGTH}, .bits = s->bits, .mask = s->mask},
        {all,                   {64, 700},                            .bits = s->bits               },
        {all,                   {1001, 600},                            .values = s->flat},
        {all,                   {2752, 651},                            .values = s->flat,                .mask = s->nonzero},
        {all, {3500, 30}           },
        {all,                   {10, 600},                 .rows = {s->halves[0], 2, 700, DEVICE_BFLOAT16}         },
        {all,                   {1700, 99},                            .rows = {s->halves[1], 1, 0, DEVICE_FLOAT16}    },
    };

    for (size_t k = 0; k < sizeof runs / sizeof *runs; k++)
        TALLY_TRY(device_run(d, KERNEL_store, &runs[k], device_items(runs[k].span)));
    return TALLY_OK;
}

static const struct {
    device_kernel kernel;
    tally_status (*run)(device *d, sample *s);
    tally_status (*run_one_of)(device *d, sample *s, device_kernel kernel);
} checks[] = {
    {KERNEL_magnitudes,     run_magnitudes       },
    {KERNEL_load,           run_load             },
    {KERNEL_sign_feedback,  run_sign_feedback    },
    {KERNEL_combine,        run_combine          },
    {KERNEL_inspect,        run_inspect          },
    {KERNEL_transpose,      run_transpose        },
    {KERNEL_descend,        run_descend          },
    {KERNEL_round_change,   run_round_change     },
    {KERNEL_round_merge,    run_round_merge      },
    {KERNEL_add_residual,   run_add_residual     },
    {KERNEL_multiply_rows,  NULL,                  run_low_rank},
    {KERNEL_multiply_columns,                     NULL,                    run_low_rank},
    {KERNEL_sum_bands,         NULL,           run_low_rank},
    {KERNEL_expand_factors,         NULL,        run_low_rank},
    {KERNEL_encode_floats, NULL,          run_dense},
    {KERNEL_decode_floats,                     NULL,                       run_dense},
    {KERNEL_encode_signs,            NULL,                        run_dense},
    {KERNEL_decode_signs,NULL,run_dense},
    {KERNEL_encode_qsgd,   NULL,         run_dense},
    {KERNEL_decode_qsgd,                     NULL,                        run_dense},
    {KERNEL_count_largest,            NULL,                                               run_sparse},
    {KERNEL_cut_largest,               NULL,                   run_sparse},
    {KERNEL_list_largest,    NULL, run_sparse},
    {KERNEL_write_entries,                     NULL,                       run_sparse},
    {KERNEL_read_entries,           NULL,run_sparse},
    {KERNEL_write_chunks,   NULL,run_sparse},
    {KERNEL_read_chunks,   NULL,                 run_sparse},
    {KERNEL_store,                     run_store                      },
};

static_assert(sizeof checks / sizeof *checks == DEVICE_KERNELS,
              "each kernel has a check");

/* ---- the comparison ---- */

static tally_status run_check(size_t k, device *d, sample *s)
{
    return checks[k].run ? checks[k].run(d, s)
                         : checks[k].run_one_of(d, s, checks[k].kernel);
}

/* copy: the host's view of `there`. */
static tally_status compare(device *d, sample *here, sample *copy, sample *there)
{
    const size_t bytes = offsetof(sample, tensors);

    *copy = *here;
    describe_tensors(here, here);
    describe_tensors(copy, there);
    TALLY_TRY(device_copy(d, DEVICE_UPLOAD, there, copy, sizeof *copy));
    for (size_t k = 0; k < DEVICE_KERNELS; k++) {
        TALLY_TRY(run_check(k, &device_host, here));
        TALLY_TRY(run_check(k, d, there));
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
