/* metadata.h — the files in which the datasets library describes a folder. */

#ifndef TALLY_DATA_ROWS_METADATA_H
#define TALLY_DATA_ROWS_METADATA_H

#include "tally/status.h"

#include <jansson.h>

/* Whether an Arrow file is left over from an earlier save_to_disk. */
bool tally_shard_is_stale(const char *path);

/* *card <- the reply of python/card.py, which the caller releases; NULL if no README.md names
 * splits or classes.  Returns TALLY_UNSUPPORTED without PyYAML, or TALLY_FORMAT. */
tally_status tally_card_read(const char *folder, json_t **card);

#endif
