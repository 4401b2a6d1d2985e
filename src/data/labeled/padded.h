/* padded.h — samples that are texts with one label each.
 *
 * A source gives such a text as a row of token ids that is padded with -1 (tally/source.h).  A
 * network gets them without the padding, one token per row. */

#ifndef TALLY_DATA_LABELED_PADDED_H
#define TALLY_DATA_LABELED_PADDED_H

#include "tally/source.h"

#include "base/strbuf.h"

/* A token of the second text of a pair has this added to its id, which a float holds exactly. */
enum { TALLY_SECOND_SEGMENT = 1 << 22 };

static inline bool tally_source_is_padded(const tally_source *s)
{
    return s->shape[0] == 0 && s->shape[2] > 0 && s->shape[2] == s->features;
}

/* The tokens of a row of `width` values; at least 1. */
size_t tally_padded_length(const tally_real *row, size_t width);

/* Tokens in a micro-batch, for requests of `batch` rows. */
size_t tally_padded_capacity(size_t width, size_t batch);

/* The texts of a request.  A zeroed struct is empty. */
typedef struct tally_unpadded {
    tally_strbuf tokens; /* tally_real */
    tally_strbuf starts; /* size_t: of each text, and the end of the last */
    tally_strbuf labels; /* int32_t */
} tally_unpadded;

/* Replaces the texts.  Fails as the source does, or with TALLY_MEMORY. */
tally_status tally_unpadded_fetch(tally_unpadded *u, const tally_source *source,
                                  tally_split split, const uint64_t *rows, size_t n);
void tally_unpadded_close(tally_unpadded *u);

#endif
