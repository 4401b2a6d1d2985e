/* file_name.h — what the extension of a file's name promises. */

#ifndef TALLY_DATA_IO_FILE_NAME_H
#define TALLY_DATA_IO_FILE_NAME_H

#include "tally/status.h"

/* Whether the name ends in one of these extensions, such as ".htm .html", in any case. */
bool tally_name_ends_in(const char *path, const char *extensions);

/* tally_name_ends_in, but a last extension of compression such as .gz does not count. */
bool tally_name_is_of(const char *path, const char *extensions);

/* Whether the name ends like that of a compressed file or an archive. */
bool tally_name_is_compressed(const char *path);

/* Returns TALLY_OPTION if the name of an output file promises a well-known format that is not
 * one of `extensions`.  what: "tally report writes HTML".  path may be NULL. */
tally_status tally_name_check(const char *path, const char *extensions,
                              const char *what);

/* Extensions that spell out a codec, as in a.parquet.gzip.  tally_name_is_of skips them too. */
extern const char tally_codec_extensions[];

/* Extensions of files with a model. */
extern const char tally_model_extensions[];

#endif
