/* detect.h — the data source that reads a file or folder. */

#ifndef TALLY_DATA_DETECT_H
#define TALLY_DATA_DETECT_H

#include "tally/status.h"

#include <stddef.h>

/* What other options say about a file. */
typedef enum tally_data_hint {
    TALLY_HINT_NONE,
    TALLY_HINT_TABLE,         /* a column to predict is named */
    TALLY_HINT_NODES,         /* a table of edges is named */
    TALLY_HINT_BYTES,         /* its tokens are bytes */
    TALLY_HINT_LABELED_TEXTS, /* it is for a text classifier */
    TALLY_HINT_IMAGE_ARRAYS,  /* it is a NumPy file whose samples are images */
    TALLY_HINT_EXAMPLES       /* it is for a language model */
} tally_data_hint;

/* spec <- the source for `path`, such as "csv:train=PATH" or "pictures:dir=PATH".
 *
 * Returns TALLY_OPTION when the kind cannot be told, or fails as reading does.  Local.
 * encoding: that of --data.encoding, or NULL. */
tally_status tally_source_detect(const char *path, tally_data_hint hint,
                                 const char *encoding, char *spec, size_t most);

#endif
