/* mappings.h — the files that block stores map, and their repair when one is lost. */

#ifndef TALLY_DATA_BLOCKS_MAPPINGS_H
#define TALLY_DATA_BLOCKS_MAPPINGS_H

#include "base/system/mapped_files.h"

/* *at <- a mapping as m describes it, without an address, which lasts until its owner's are
 * removed.  Closes the file. */
tally_status store_map_file(file_mapping m, int file, char **at);

/* For m.restore: these replace the mapping by one of a file, which is closed, or by a copy. */
tally_status store_remap_file(char *at, size_t bytes, int file);
tally_status store_remap_copy(char *at, size_t bytes, const char *from);

#endif
