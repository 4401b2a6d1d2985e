/* mappings.h — the files that block stores have mapped, and their repair when one is lost. */

#ifndef TALLY_DATA_BLOCKS_MAPPINGS_H
#define TALLY_DATA_BLOCKS_MAPPINGS_H

#include "data/blocks/store.h"

/* A mapping that is lost for good, with the data files behind it, cannot fail a function.  The process
 * then calls `end` with the thread's error set, which must not return.  Without one it gets SIGBUS. */
void tally_mappings_on_loss(void (*end)(tally_status status));

/* Puts the bytes of a unit's file at the same address again.  It is called on the thread that reads. */
typedef tally_status store_restore_function(tally_block_store *s, size_t unit, char *at,
                                            size_t bytes);

/* *at <- a mapping that lasts until store_unmap_files.  Closes the file. */
tally_status store_map_file(tally_block_store *s, size_t unit, int file, size_t bytes,
                            store_restore_function *restore, char **at);

void store_unmap_files(const tally_block_store *s);

/* For such a function: these replace the mapping by one of a file, which is closed, or by a copy. */
tally_status store_remap_file(char *at, size_t bytes, int file);
tally_status store_remap_copy(char *at, size_t bytes, const char *from);

#endif
