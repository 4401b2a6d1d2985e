/* load.c — a program's tensors, weighted, as a flat vector of reals or of 16-bit values. */

#include "kernels/device/tensors.h"

INLINE void narrow_block(device_type type, const tally_real *own, size_t count,
                         uint16_t *to)
{
    EACH_OWN (k, i, 0, count)
        write_value(type, to, i, own[k]);
}

KERNEL_FUNCTION kernel_load(const void *arguments, size_t first, size_t end)
{
    load_arguments a = *(const load_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);

    for (size_t at = 0; at < part.count; at += BLOCK) {
        const size_t count = least(part.count - at, BLOCK);
        const size_t offset = part.first - a.span.first + at;
        OWN_BLOCK(own);

        read_block(&a.tensors, part.first + at, count, own);
        if (a.to) {
            EACH_OWN (k, i, 0, count)
                a.to[offset + i] = own[k];
        } else {
            WITH_HALF_TYPE(a.type, narrow_block, own, count, a.halves + offset);
        }
    }
}
