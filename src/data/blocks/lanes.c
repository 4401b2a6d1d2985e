/* lanes.c — deals units to lanes, and to the ranks that prepare them.
 *
 * A lane is a contiguous part of the input, so a rank needs few of the files. */

#include "data/blocks/lanes.h"

void tally_lanes_deal(const tally_unit *units, size_t count, int ranks, int *lane,
                      int *rank)
{
    double total = 0, before = 0;

    for (size_t i = 0; i < count; i++)
        total += (double)units[i].bytes + 1;
    for (size_t i = 0; i < count; i++) {
        const double bytes = (double)units[i].bytes + 1;
        const double middle = (before + bytes / 2) / total;

        lane[i] = (int)(middle * TALLY_LANES);
        rank[i] = (int)(middle * ranks);
        before += bytes;
    }
}
