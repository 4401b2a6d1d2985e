/* detect.h — the data source that reads a file or folder. */

#ifndef TALLY_DATA_DETECT_H
#define TALLY_DATA_DETECT_H

#include "tally/status.h"

#include <stdbool.h>
#include <stddef.h>

/* spec <- the source for `path`, such as "csv:train=PATH" or "pictures:dir=PATH".
 *
 * tabular  the user has named a column to predict, so a file is a table
 *
 * Returns TALLY_OPTION when the kind cannot be told, or fails as reading does.  Local. */
tally_status tally_source_detect(const char *path, bool tabular, char *spec,
                                 size_t most);

#endif
