/* entries.c — messages of the compressor topk: the values as floats, then their indices. */

#include "kernels/device/kernel/units.h"

INLINE float *entry_values(const sparse_arguments *a, device_selection s)
{
    return (float *)(void *)(a->coding.messages + s.byte);
}

INLINE unsigned char *entry_indices(const sparse_arguments *a, device_selection s)
{
    return a->coding.messages + s.byte + s.kept * sizeof(float);
}

/* The threads of all units of a selection take its groups of entries in turn. */
INLINE void write_entry_share(const sparse_arguments *a, size_t number)
{
    const device_selection s = a->selections[a->coding.units[number].selection];
    const unsigned bits = tally_packed_bits(s.span.count);

    for (size_t group = (number - s.first_unit) * THREADS + THREAD;
         group * PACKED_GROUP < s.kept; group += s.units * THREADS) {
        tally_packer to = {entry_indices(a, s) + group * bits, 0, 0};

        for (size_t j = group * PACKED_GROUP;
             j < least((group + 1) * PACKED_GROUP, s.kept); j++) {
            entry_values(a, s)[j] = a->entries.value[s.first_entry + j];
            tally_pack(&to, a->entries.index[s.first_entry + j], bits);
        }
        tally_pack_end(&to);
    }
}

/* The first of `count` ascending indices that is at least `min`. */
INLINE size_t find_entry(const unsigned char *indices, size_t count, unsigned bits,
                         size_t min)
{
    size_t low = 0;

    while (low < count) {
        const size_t middle = (low + count) / 2;

        if (packed_code(indices, middle, bits) < min)
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}

/* Whatever the message holds, nothing outside of the unit is written. */
INLINE void read_entry_unit(const sparse_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const device_selection s = a->selections[unit.selection];
    const unsigned bits = tally_packed_bits(s.span.count);
    const size_t offset = unit.span.first - s.span.first;

    put_zeros(&a->coding, unit.span);
    for (size_t j = find_entry(entry_indices(a, s), s.kept, bits, offset) + THREAD;
         j < s.kept; j += THREADS) {
        const size_t i = packed_code(entry_indices(a, s), j, bits) - offset;

        if (i >= unit.span.count) break;
        put_decoded(&a->coding, unit.span.first + i, (tally_real)entry_values(a, s)[j]);
    }
}

CODING_KERNEL(write_entries, write_entry_share)
CODING_KERNEL(read_entries, read_entry_unit)
