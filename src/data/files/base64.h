/* base64.h — bytes as a JSON string, in base64 without padding. */

#ifndef TALLY_DATA_FILES_BASE64_H
#define TALLY_DATA_FILES_BASE64_H

#include "base/strbuf.h"

#include <jansson.h>

/* NULL if out of memory. */
json_t *tally_base64_encode(const uint8_t *bytes, size_t n);

/* Fills an empty buffer.  Returns false for an invalid text, or if out of memory. */
bool tally_base64_decode(const char *text, tally_strbuf *bytes);

#endif
