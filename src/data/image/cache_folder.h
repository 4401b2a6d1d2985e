/* cache_folder.h — the folder in which decoded pictures are kept. */

#ifndef TALLY_DATA_IMAGE_CACHE_FOLDER_H
#define TALLY_DATA_IMAGE_CACHE_FOLDER_H

#include "base/file.h"

#include <sys/stat.h>

/* folder <- what was asked for, or else, with NULL, the first that can be written of
 * $XDG_CACHE_HOME/tally/pictures, ~/.cache/tally/pictures and one of the user in $TMPDIR or /tmp.  It is
 * there then.  TALLY_FILE. */
tally_status tally_cache_folder_open(char folder[TALLY_PATH_MOST],
                                     const char *requested);

/* TALLY_FILE when so many pictures more, of so many bytes each, have no room there. */
tally_status tally_cache_folder_check(const char *folder, size_t images, size_t bytes);

/* Says that an open file of it is in use, as far as that can be written. */
void tally_cache_folder_touch(int file, const struct stat *info);

/* Removes what nobody has used for long. */
void tally_cache_folder_evict(const char *folder);

#endif
