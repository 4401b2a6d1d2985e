/* grouping.h — when consecutive small files share a unit.
 *
 * A unit costs a cache file, a mapping and a summary, which a part of a few rows does not repay. */

#ifndef TALLY_DATA_UNITS_GROUPING_H
#define TALLY_DATA_UNITS_GROUPING_H

#include "data/blocks/group.h"

enum { TALLY_UNGROUPED_FILES_MAX = 1024 };

/* Whether the files of a split are grouped.  Hosts with their own files always do, since the
 * others learn the size of each block. */
static inline bool tally_files_are_grouped(size_t count)
{
    return count > TALLY_UNGROUPED_FILES_MAX || tally_group_get()->local;
}

/* Whether a unit of whole files, which has `bytes`, takes one more. */
static inline bool tally_unit_takes_file(uint64_t bytes, uint64_t more,
                                         uint64_t unit_bytes)
{
    return bytes + more <= unit_bytes;
}

#endif
