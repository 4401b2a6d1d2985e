/* rice.h — Rice codes, and a reader for messages whose codes vary in length.
 *
 *     g  ->  floor(g / 2^r) zeros, a one, the r low bits of g
 *
 * The gaps between c of n indices are close to geometric.  With 2^r near their mean, the code
 * is within about 0.1 bits of their entropy, log2(e n / c).  Golomb, Run-length Encodings,
 * 1966. */

#ifndef TALLY_KERNELS_BITS_RICE_H
#define TALLY_KERNELS_BITS_RICE_H

#include "kernels/bits/packer.h"

#include <endian.h>
#include <string.h>

/* r for the gaps between c of n indices; 0 < c <= n. */
static inline unsigned tally_rice_parameter(size_t c, size_t n)
{
    unsigned r = 0;

    while ((n - c) / c >> (r + 1))
        r++;
    return r;
}

/* An upper bound on the bits of all those gaps, whose sum is at most n - c. */
static inline size_t tally_rice_bound(size_t c, size_t n)
{
    const unsigned r = tally_rice_parameter(c, n);

    return c * (r + 1) + ((n - c) >> r);
}

static inline void tally_rice_write(tally_packer *p, uint64_t gap, unsigned r)
{
    uint64_t zeros = gap >> r;

    for (; zeros >= 16; zeros -= 16)
        tally_pack(p, 0, 16);
    tally_pack(p, UINT64_C(1) << zeros, (unsigned)zeros + 1);
    tally_pack(p, gap & ((UINT64_C(1) << r) - 1), r);
}

typedef struct tally_bit_reader {
    tally_unpacker bits;
    const unsigned char *end;
    bool overrun; /* a code reached beyond the end, and was read as 0 */
} tally_bit_reader;

/* bits <= 56. */
static inline uint64_t tally_read_bits(tally_bit_reader *from, unsigned bits)
{
    if (from->bits.count + 8 * (size_t)(from->end - from->bits.from) >= bits)
        return tally_unpack(&from->bits, bits);
    from->overrun = true;
    return 0;
}

/* Reads whole bytes ahead, but never the last: a message ends where that one is needed. */
static inline void tally_read_ahead(tally_bit_reader *from)
{
    tally_unpacker *p = &from->bits;
    const unsigned bytes = (63 - p->count) / 8;
    uint64_t next;

    if (from->end - p->from < 8) return;
    memcpy(&next, p->from, sizeof next);
    p->held |= (le64toh(next) & ((UINT64_C(1) << 8 * bytes) - 1)) << p->count;
    p->from += bytes;
    p->count += 8 * bytes;
}

static inline uint64_t tally_rice_read(tally_bit_reader *from, unsigned r)
{
    uint64_t zeros = 0;

    tally_read_ahead(from);
    if (from->bits.held) {
        zeros = (uint64_t)__builtin_ctzll(from->bits.held);
        from->bits.held >>= zeros + 1;
        from->bits.count -= (unsigned)zeros + 1;
    } else {
        while (!tally_read_bits(from, 1) && !from->overrun)
            zeros++;
    }
    return zeros << r | tally_read_bits(from, r);
}

#endif
