/* cache_folder.h — the folder that caches decoded images. */

#ifndef TALLY_DATA_IMAGE_CACHE_FOLDER_H
#define TALLY_DATA_IMAGE_CACHE_FOLDER_H

#include "base/file.h"

#include <sys/stat.h>

/* Creates the cache folder and returns its path: `requested` or, if that is NULL, the
 * first writable one of $XDG_CACHE_HOME/tally/pictures, ~/.cache/tally/pictures and a
 * private folder in $TMPDIR or /tmp.  Returns TALLY_FILE. */
tally_status tally_cache_folder_open(char folder[TALLY_PATH_MOST],
                                     const char *requested);

/* Returns TALLY_FILE if the disk has no space for `images` more images of `bytes`
 * each. */
tally_status tally_cache_folder_check(const char *folder, size_t images, size_t bytes);

/* Marks an open cache file as recently used, if permissions allow. */
void tally_cache_folder_touch(int file, const struct stat *info);

/* Removes expired files. */
void tally_cache_folder_evict(const char *folder);

#endif
