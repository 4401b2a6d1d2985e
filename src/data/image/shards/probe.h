/* probe.h — whether a file or folder holds shards of images. */

#ifndef TALLY_DATA_IMAGE_SHARDS_PROBE_H
#define TALLY_DATA_IMAGE_SHARDS_PROBE_H

/* The extensions of its shards, for tally_parts_find; NULL: it has none.  needs_labels: a table
 * counts only with a column of labels, since it may be meant for its texts. */
const char *tally_image_shards_probe(const char *path, bool needs_labels);

#endif
