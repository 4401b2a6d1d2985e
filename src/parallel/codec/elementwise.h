/* elementwise.h — encode and decode of a compressor that converts each value by itself.
 * The file that includes it defines the first three functions. */

#ifndef TALLY_PARALLEL_CODEC_ELEMENTWISE_H
#define TALLY_PARALLEL_CODEC_ELEMENTWISE_H

#include "parallel/codec/codec.h"

static size_t bound(const tally_codec *k, size_t count);
static tally_status encode_run(const tally_coding *c, size_t at, size_t n);
static tally_status decode_run(const tally_coding *c, size_t at, size_t n);

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const tally_coding c = {k, piece, v, bytes};

    *size = bound(k, piece.count);
    return tally_codec_each(&c, TALLY_LONG_RUN, encode_run);
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    const tally_coding c = {k, piece, bytes, v};

    (void)size;
    return tally_codec_each(&c, TALLY_LONG_RUN, decode_run);
}

#endif
