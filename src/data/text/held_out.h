/* held_out.h — keeps the held-out end of a text when the text changes. */

#ifndef TALLY_DATA_TEXT_HELD_OUT_H
#define TALLY_DATA_TEXT_HELD_OUT_H

#include "base/strbuf.h"
#include "data/text/text.h"

#include <jansson.h>

/* A text that consists of its training, validation and test parts. */
typedef struct tally_divided_text {
    char *at;
    size_t bytes[3]; /* by tally_split */
} tally_divided_text;

/* If the text has the passage that an earlier run held out, moves that to the end and sets the sizes of the
 * parts.  *keys <- what the new schema must have; the caller releases them.  schema: of that run, or NULL.
 * Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_text_keep_held_out(tally_divided_text *t, const tally_text *o,
                                      const char *schema, json_t **keys);

#endif
