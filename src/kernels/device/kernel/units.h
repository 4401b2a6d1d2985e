/* units.h — what the kernels of coding.h share. */

#ifndef TALLY_KERNELS_DEVICE_KERNEL_UNITS_H
#define TALLY_KERNELS_DEVICE_KERNEL_UNITS_H

#include "kernels/device/blocks.h"

/* Defines a kernel that calls function(&arguments, number) for the unit or selection of each item. */
#define CODING_KERNEL(name, function)                                                  \
    KERNEL_FUNCTION kernel_##name(const void *arguments, size_t first, size_t end)     \
    {                                                                                  \
        const name##_arguments a = *(const name##_arguments *)arguments;               \
                                                                                       \
        for (size_t item = first; item < end; item++)                                  \
            function(&a, a.coding.first + item);                                       \
    }

INLINE void put_decoded(const device_coding *c, size_t coordinate, tally_real q)
{
    c->values[coordinate] =
        c->adds ? c->values[coordinate] + c->factor * q : c->factor * q;
}

/* Precedes the entries of a sparse message. */
INLINE void put_zeros(const device_coding *c, tally_span span)
{
    if (c->adds) return;
    EACH_OF_THREAD (i, span.count)
        c->values[span.first + i] = 0;
    lanes_synchronize();
}

INLINE float *scales_of(const device_coding *c, device_unit unit)
{
    return (float *)(void *)(c->messages + unit.scales);
}

/* Eight codes fill whole bytes, so a thread packs that many. */
enum { PACKED_GROUP = 8 };

/* Code number i of some that tally_pack has written. */
INLINE uint64_t packed_code(const unsigned char *codes, size_t i, unsigned bits)
{
    tally_unpacker from = {codes + i * bits / 8, 0, 0};

    tally_unpack(&from, (unsigned)(i * bits % 8));
    return tally_unpack(&from, bits);
}

#endif
