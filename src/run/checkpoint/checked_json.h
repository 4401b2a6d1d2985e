/* checked_json.h — JSON whose last key is a checksum (XXH3-64) of all bytes before it.
 *
 *     {
 *       "format": 1,
 *       "manifest": "0123456789abcdef"
 *     }
 */

#ifndef TALLY_RUN_CHECKPOINT_CHECKED_JSON_H
#define TALLY_RUN_CHECKPOINT_CHECKED_JSON_H

#include "tally/status.h"

#include <jansson.h>
#include <stddef.h>

/* Serializes a non-empty object and appends the checksum.  The caller owns *text. */
tally_status tally_checked_json_print(const json_t *json, char **text);

/* Replaces FOLDER/manifest.json by that text. */
tally_status tally_checked_json_write(const json_t *json, const char *folder);

/* Whether text[0..n) ends in the checksum of what precedes it. */
bool tally_checked_json_verify(const char *text, size_t n);

#endif
