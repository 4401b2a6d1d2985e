/* tensors.h — reads and writes a block of coordinates in a program's tensors, whatever their types
 * and wherever one ends. */

#ifndef TALLY_KERNELS_DEVICE_TENSORS_H
#define TALLY_KERNELS_DEVICE_TENSORS_H

#include "kernels/bits/half.h"
#include "kernels/device/blocks.h"

/* Calls function(type, ...) with a constant type, so that its loop has no branch. */
#define WITH_TYPE(type, function, ...)                                                 \
    ((type) == DEVICE_FLOAT32    ? function(DEVICE_FLOAT32, __VA_ARGS__)               \
     : (type) == DEVICE_BFLOAT16 ? function(DEVICE_BFLOAT16, __VA_ARGS__)              \
     : (type) == DEVICE_FLOAT16  ? function(DEVICE_FLOAT16, __VA_ARGS__)               \
                                 : function(DEVICE_FLOAT64, __VA_ARGS__))

#define WITH_HALF_TYPE(type, function, ...)                                            \
    ((type) == DEVICE_BFLOAT16 ? function(DEVICE_BFLOAT16, __VA_ARGS__)                \
                               : function(DEVICE_FLOAT16, __VA_ARGS__))

INLINE tally_real read_value(device_type type, const void *values, size_t i)
{
    if (type == DEVICE_FLOAT32) return (tally_real)((const float *)values)[i];
    if (type == DEVICE_FLOAT64) return (tally_real)((const double *)values)[i];
    const uint16_t half = ((const uint16_t *)values)[i];

    return (tally_real)(type == DEVICE_BFLOAT16 ? tally_bf16_to_float(half)
                                                : tally_fp16_to_float(half));
}

INLINE void write_value(device_type type, void *values, size_t i, tally_real x)
{
    if (type == DEVICE_FLOAT32)
        ((float *)values)[i] = (float)x;
    else if (type == DEVICE_FLOAT64)
        ((double *)values)[i] = (double)x;
    else
        ((uint16_t *)values)[i] = type == DEVICE_BFLOAT16
                                      ? tally_bf16_from_float((float)x)
                                      : tally_fp16_from_float((float)x);
}

/* ---- where a block lies ---- */

INLINE size_t end_of(const device_tensor *t)
{
    return t->span.first + t->span.count;
}

/* Drops the tensors that end at or before a coordinate. */
INLINE void skip_tensors(device_tensors *list, size_t coordinate)
{
    if (list->count == 0 || end_of(list->at) > coordinate) return;
    for (size_t unknown = list->count; unknown > 0;) {
        const size_t half = unknown / 2;

        if (end_of(list->at + half) > coordinate) {
            unknown = half;
        } else {
            list->at += half + 1;
            list->count -= half + 1;
            unknown -= half + 1;
        }
    }
}

/* The values [from, to) of a block that lie in a tensor.  Value i is the tensor's offset + i. */
typedef struct overlap {
    device_tensor tensor;
    size_t offset, from, to;
} overlap;

INLINE overlap overlap_of(const device_tensor *t, size_t first, size_t count)
{
    const overlap o = {*t, first - t->span.first,
                       t->span.first > first ? t->span.first - first : 0,
                       least(end_of(t) - first, count)};

    return o;
}

/* The usual case, whose loops have a constant length: a full block within one tensor. */
INLINE bool is_plain_block(device_tensors list, size_t first, size_t count)
{
    return count == BLOCK && list.count > 0 && list.at->span.first <= first &&
           first + BLOCK <= end_of(list.at) && list.at->values && !list.at->earlier;
}

INLINE overlap plain_block(const device_tensor *t, size_t first)
{
    const overlap o = {*t, first - t->span.first, 0, BLOCK};
    const size_t bytes = device_type_bytes(t->type);

    prefetch_ahead((const char *)t->values + o.offset * bytes, BLOCK * bytes);
    return o;
}

/* For the first tensor of a list, if a word begins in it. */
INLINE void prefetch_word(device_tensors list, size_t first)
{
    if (list.count == 0 || !list.at->values) return;
    const size_t bytes = device_type_bytes(list.at->type);

    prefetch_at(list.at->values, (first - list.at->span.first) * bytes + PREFETCH_BYTES,
                WORD * bytes);
}

/* ---- reading ---- */

INLINE void read_values(device_type type, overlap o, tally_real *own)
{
    EACH_OWN (k, i, o.from, o.to)
        own[k] = o.tensor.factor * read_value(type, o.tensor.values, o.offset + i);
}

INLINE void subtract_earlier(device_type type, overlap o, tally_real *own)
{
    EACH_OWN (k, i, o.from, o.to)
        own[k] -= o.tensor.factor * read_value(type, o.tensor.earlier, o.offset + i);
}

/* own <- `count` coordinates from `first` on, and then zeros.  A list serves ascending blocks. */
INLINE void read_block(device_tensors *list, size_t first, size_t count,
                       tally_real *own)
{
    skip_tensors(list, first);
    if (is_plain_block(*list, first, count)) {
        WITH_TYPE(list->at->type, read_values, plain_block(list->at, first), own);
        return;
    }
    clear_block(own);
    for (size_t t = 0; t < list->count && list->at[t].span.first < first + count; t++) {
        const overlap o = overlap_of(list->at + t, first, count);

        if (!o.tensor.values) continue;
        WITH_TYPE(o.tensor.type, read_values, o, own);
        if (o.tensor.earlier) WITH_TYPE(o.tensor.type, subtract_earlier, o, own);
    }
}

/* ---- writing ---- */

INLINE void write_values(device_type type, overlap o, const tally_real *own)
{
    EACH_OWN (k, i, o.from, o.to)
        write_value(type, o.tensor.values, o.offset + i, o.tensor.factor * own[k]);
}

INLINE void write_with_earlier(device_type type, overlap o, const tally_real *own)
{
    EACH_OWN (k, i, o.from, o.to)
        write_value(type, o.tensor.values, o.offset + i,
                    o.tensor.factor * own[k] +
                        read_value(type, o.tensor.earlier, o.offset + i));
}

/* Stores the first `count` values of a block at the coordinates from `first` on. */
INLINE void write_block(device_tensors *list, size_t first, size_t count,
                        const tally_real *own)
{
    skip_tensors(list, first);
    if (is_plain_block(*list, first, count)) {
        WITH_TYPE(list->at->type, write_values, plain_block(list->at, first), own);
        return;
    }
    for (size_t t = 0; t < list->count && list->at[t].span.first < first + count; t++) {
        const overlap o = overlap_of(list->at + t, first, count);

        if (!o.tensor.values) continue;
        if (o.tensor.earlier)
            WITH_TYPE(o.tensor.type, write_with_earlier, o, own);
        else
            WITH_TYPE(o.tensor.type, write_values, o, own);
    }
}

#endif
