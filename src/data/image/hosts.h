/* hosts.h — what the hosts agree on when each has its own images (--shards local).
 *
 * They exchange class names, counts and sums, and nothing of a single image.  All functions are
 * collective with local shards, and otherwise local. */

#ifndef TALLY_DATA_IMAGE_HOSTS_H
#define TALLY_DATA_IMAGE_HOSTS_H

#include "data/image/image_schema.h"

/* v[0..n) <- their sums over the hosts.  before: NULL, or <- the sums over the earlier hosts. */
tally_status tally_hosts_sum(uint64_t *v, uint64_t *before, size_t n);

/* The schema's class names <- those of all hosts, sorted. */
tally_status tally_hosts_join_classes(tally_image_schema *schema);

#endif
