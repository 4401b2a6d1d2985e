/* label.h — the label of a shard reader's current sample. */

#ifndef TALLY_DATA_IMAGE_SHARDS_LABEL_H
#define TALLY_DATA_IMAGE_SHARDS_LABEL_H

#include "data/image/shards/reader.h"

/* Whether a column, extension or JSON key of that name holds the label. */
bool tally_shard_is_label(const tally_shard_reader *r, const char *name);

void tally_shard_set_label(tally_shard_reader *r, tally_passage text);

/* NULL and null leave the label as it is.  Returns TALLY_FORMAT for several values. */
tally_status tally_shard_set_json_label(tally_shard_reader *r, const json_t *value);

#endif
