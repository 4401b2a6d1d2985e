/* lanes.h — deals units to lanes, and to the ranks that prepare them. */

#ifndef TALLY_DATA_BLOCKS_LANES_H
#define TALLY_DATA_BLOCKS_LANES_H

#include "data/blocks/store.h"

enum { TALLY_LANES = 64 };

/* lane[i] <- the lane of unit i, which depends on the units alone.  rank[i] <- which of
 * `ranks` prepares it: the units, sorted by lane, are cut into parts of equal bytes. */
void tally_lanes_deal(const tally_unit *units, size_t count, int ranks, int *lane,
                      int *rank);

#endif
