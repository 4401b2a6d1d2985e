/* checksums.h — the stored form of a record of files, and which file has changed since. */

#ifndef TALLY_DATA_FILES_CHECKSUMS_H
#define TALLY_DATA_FILES_CHECKSUMS_H

#include "data/files/record.h"

/* *sets <- the sets of the record, with checksums for which at most 64 MiB of each list are read; the
 * caller releases them.  Returns TALLY_MEMORY or TALLY_FILE. */
tally_status tally_file_record_print(const tally_file_record *r, json_t **sets);

/* Whether a file is longer than the only one of a stored list, and begins with its bytes. */
bool tally_file_extends(const char *path, const json_t *stored);

/* Names a file that differs between `sets`, as printed now, and the stored ones.  Returns false if none is
 * known to.  is_certain: the samples have changed, so the newest file is named if the checksums name none. */
bool tally_file_record_find_change(const tally_file_record *r, const json_t *sets,
                                   bool is_certain,
                                   char sentence[TALLY_FILE_MESSAGE_MAX]);

#endif
