/* chunks.c — the chunks of the compressor chunk_topk, each in a slot.
 *
 * One thread codes a chunk, since a Rice code begins where the one before it ends.  The host joins the slots
 * to a message, and splits a message into slots. */

#include "kernels/device/kernel/units.h"

INLINE void write_chunk_slot(const sparse_arguments *a, size_t number)
{
    if (THREAD != 0) return;
    const device_selection s = a->selections[number];
    const tally_chunk_entries own = {a->entries.index + s.first_entry,
                                     a->entries.value + s.first_entry,
                                     a->entries.code + s.first_entry};
    unsigned char *slot = a->coding.messages + s.byte,
                  *bits = slot + sizeof(chunk_header);
    tally_packer to = {bits, 0, 0}, header = {slot, 0, 0};

    tally_chunk_write(a->format, own, s.kept, s.span.count, &to);
    tally_pack(&header, 8 * (uint64_t)(to.to - bits) + to.count,
               8 * sizeof(chunk_header));
    tally_pack_end(&to);
}

/* Whatever the slot holds, nothing outside of the chunk is written. */
INLINE void read_chunk_slot(const sparse_arguments *a, size_t number)
{
    const device_selection s = a->selections[number];

    put_zeros(&a->coding, s.span);
    if (THREAD != 0) return;
    const unsigned char *bits = a->coding.messages + s.byte + sizeof(chunk_header);
    tally_bit_reader from = {
        {bits, 0, 0},
        bits + (tally_chunk_max_bits(a->format, s.kept, s.span.count) + 7) / 8,
        false
    };
    tally_chunk_reader chunk =
        tally_chunk_begin(a->format, s.kept, s.span.count, &from);

    for (size_t j = 0; j < s.kept; j++) {
        uint64_t i;
        const float value = tally_chunk_read(&chunk, &from, &i);

        if (i < s.span.count)
            put_decoded(&a->coding, s.span.first + i, (tally_real)value);
    }
}

CODING_KERNEL(write_chunks, write_chunk_slot)
CODING_KERNEL(read_chunks, read_chunk_slot)
