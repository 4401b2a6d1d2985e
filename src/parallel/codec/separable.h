/* separable.h — compressors whose messages can be coded in independent blocks. */

#ifndef TALLY_PARALLEL_CODEC_SEPARABLE_H
#define TALLY_PARALLEL_CODEC_SEPARABLE_H

#include "tally/codec.h"

#include "base/declaration.h"

/* Whether one message for each block of values has the same total size and the same values as
 * one message for all, and threads may code the blocks at the same time.  The compressor must
 * have no workspace and choose no positions.  Its size must be proportional to the number of
 * blocks, so that no scale spans two of them. */
static inline bool tally_codec_is_separable(const tally_codec *k, size_t block)
{
    if (k->inner || k->ops->variable || k->ops->summable ||
        !tally_family_has_built_in(&tally_codec_family, k->ops->about.name))
        return false;
    const size_t each = tally_codec_bound(k, block);
    /* With this many, even one scale for every block + 1 values gives a smaller size. */
    const size_t blocks = 2 * block;

    return each % 8 == 0 && tally_codec_bound(k, blocks * block) == blocks * each;
}

#endif
