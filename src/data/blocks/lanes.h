/* lanes.h — puts units in a sequence, and divides that among the ranks that prepare them. */

#ifndef TALLY_DATA_BLOCKS_LANES_H
#define TALLY_DATA_BLOCKS_LANES_H

#include "data/blocks/store.h"

enum { TALLY_MANY_FILES = 32 }; /* from so many on, the units of a file stay together */

/* lane[i] <- the place of unit i in the sequence, which depends on the units alone; data/order holds
 * out rows in this sequence.  rank[i] <- which of `ranks` prepares the unit: the sequence is cut
 * into parts of equal bytes. */
void tally_lanes_deal(const tally_unit *units, size_t count, int ranks, int *lane,
                      int *rank);

#endif
