/* names.h — a list of file names as JSON, compressed if it is long. */

#ifndef TALLY_DATA_FILES_NAMES_H
#define TALLY_DATA_FILES_NAMES_H

#include "base/strbuf.h"

#include <jansson.h>

/* names: each with its NUL.  Returns an array of strings, or one string; NULL if out of memory. */
json_t *tally_names_pack(tally_passage names);

/* Fills an empty buffer with the names.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_names_unpack(const json_t *json, tally_strbuf *names);

#endif
