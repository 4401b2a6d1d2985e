/* codec.h — the tables of the built-in codecs, one a file. */

#ifndef TALLY_CODEC_CODEC_H
#define TALLY_CODEC_CODEC_H

#include "tally/codec.h"

#include "kernels/machine/isa.h"
#include "kernels/random/philox.h"

#define CODEC(name) extern const tally_codec_ops tally_codec_##name;
#include "parallel/codec/list.def"
#undef CODEC

extern tally_members tally_codec_members, tally_codec_members_avx2,
    tally_codec_members_avx512;

/* Values at a time, for arrays on the stack: whole bytes of codes of any width, of five
 * trits, and whole vectors. */
enum { TALLY_CHUNK = 320 };

/* coin[0 .. n) of values i, i + 1, ... of the piece: 32 fair bits each, this stream's
 * own.  n <= TALLY_CHUNK. */
void tally_codec_coins(const tally_codec *k, tally_piece piece, size_t i, size_t n,
                       uint32_t *coin);

/* Values from i on, at most `most`, that share a block with value i. */
static inline size_t tally_codec_run(size_t i, size_t most, size_t block)
{
    size_t left = block - i % block;

    return left < most ? left : most;
}

/* An encoding, from values to a message, or a decoding. */
typedef struct tally_coding {
    const tally_codec *k;
    tally_piece piece;
    const void *from;
    void *to;
} tally_coding;

/* Handles the values [at, at + n) of the piece. */
typedef tally_status tally_coding_work(const tally_coding *c, size_t at, size_t n);

/* Calls `work` for each run of `unit` values, on all threads that they are worth.  Returns
 * the first failure. */
tally_status tally_codec_each(const tally_coding *c, size_t unit,
                              tally_coding_work *work);

/* A unit for work that does not depend on blocks: whole bytes of codes of any width. */
enum { TALLY_LONG_RUN = 4096 };

/* How many of `count` values a share of them is: rounded up, at least one. */
size_t tally_codec_share(double share, size_t count);

/* For codecs whose k->inner is one block: zeroed, and freed by the second, their `close`. */
tally_status tally_codec_allocate(tally_codec *k, size_t bytes);
void tally_codec_free(tally_codec *k);

/* Refuses a message of `count` codes in which the rest of the last byte is not clear. */
tally_status tally_codec_check_padding(const tally_codec *k, const unsigned char *codes,
                                       size_t count, unsigned bits);

/* A scale as it came over the wire must be finite and not negative. */
tally_status tally_codec_check_scale(const tally_codec *k, size_t block, double scale);

#endif
