/* floats.c — messages of the compressors fp32, bf16 and fp16. */

#include "kernels/device/kernel/units.h"
#include "kernels/device/tensors.h"

INLINE void write_floats(device_type type, const device_coding *c, device_unit unit)
{
    EACH_OF_THREAD (i, unit.span.count)
        write_value(type, c->messages + unit.codes, i, c->values[unit.span.first + i]);
}

INLINE void read_floats(device_type type, const device_coding *c, device_unit unit)
{
    EACH_OF_THREAD (i, unit.span.count)
        put_decoded(c, unit.span.first + i,
                    read_value(type, c->messages + unit.codes, i));
}

INLINE void encode_float_unit(const dense_arguments *a, size_t number)
{
    WITH_TYPE(a->format.type, write_floats, &a->coding, a->coding.units[number]);
}

INLINE void decode_float_unit(const dense_arguments *a, size_t number)
{
    WITH_TYPE(a->format.type, read_floats, &a->coding, a->coding.units[number]);
}

CODING_KERNEL(encode_floats, encode_float_unit)
CODING_KERNEL(decode_floats, decode_float_unit)
