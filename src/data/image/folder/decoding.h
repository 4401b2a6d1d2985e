/* decoding.h — decodes the files of a folder into the block store. */

#ifndef TALLY_DATA_IMAGE_FOLDER_DECODING_H
#define TALLY_DATA_IMAGE_FOLDER_DECODING_H

#include "data/image/cache.h"

/* Opens c, whose format and folder are set, with a row for each file.  l must outlive it.
 * Returns TALLY_FILE or TALLY_MEMORY. */
tally_status tally_image_folder_decode(tally_image_cache *c, const tally_image_list *l);

#endif
