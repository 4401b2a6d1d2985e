/* tar.h — the part of a shard reader for WebDataset. */

#ifndef TALLY_DATA_IMAGE_SHARDS_TAR_H
#define TALLY_DATA_IMAGE_SHARDS_TAR_H

#include "data/image/shards/reader.h"

/* Opens r->path as r->tar. */
tally_status tally_shard_tar_open(tally_shard_reader *r);

tally_status tally_shard_tar_next(tally_shard_reader *r, bool *found);

/* Accepts a reader without an open tar file. */
void tally_shard_tar_close(tally_shard_reader *r);

#endif
