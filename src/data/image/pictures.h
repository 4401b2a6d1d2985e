/* pictures.h — the hashes of image files, which a source has without reading their pixels. */

#ifndef TALLY_DATA_IMAGE_PICTURES_H
#define TALLY_DATA_IMAGE_PICTURES_H

#include "tally/source.h"

bool tally_source_is_pictures(const tally_source *s);

/* *hash <- that of the resized pixels.  row: its number in s->inner.  Fails as fetch does. */
tally_status tally_pictures_hash(const tally_source *s, tally_split split, uint64_t row,
                                 uint64_t *hash, int32_t *label);

#endif
