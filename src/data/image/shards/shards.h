/* shards.h — decodes shards of images into the block store. */

#ifndef TALLY_DATA_IMAGE_SHARDS_SHARDS_H
#define TALLY_DATA_IMAGE_SHARDS_SHARDS_H

#include "data/image/cache.h"

/* plan <- the units of a shard or of a folder of shards; it stays empty if the path holds none.
 * Collective. */
tally_status tally_image_shards_find(tally_strbuf *plan, const char *path,
                                     const tally_folder_rules *rules);

/* Opens c, whose format and folder are set, and replaces l by an entry for each sample.  The plan
 * and the rules' column must outlive c.  Collective. */
tally_status tally_image_shards_decode(tally_image_cache *c, tally_image_list *l,
                                       const tally_strbuf *plan, const char *path,
                                       const tally_folder_rules *rules);

#endif
