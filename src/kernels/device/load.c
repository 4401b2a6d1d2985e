/* load.c — a program's tensors, weighted, as a flat vector. */

#include "kernels/device/tensors.h"

KERNEL_FUNCTION kernel_load(const void *arguments, size_t first, size_t end)
{
    load_arguments a = *(const load_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);

    for (size_t at = 0; at < part.count; at += BLOCK) {
        const size_t count = least(part.count - at, BLOCK);
        tally_real *to = a.to + (part.first - a.span.first) + at;
        OWN_BLOCK(own);

        read_block(&a.tensors, part.first + at, count, own);
        EACH_OWN (k, i, 0, count)
            to[i] = own[k];
    }
}
