/* libsvm_parse.h — a file of "label index:value index:value ..." lines. */

#ifndef TALLY_DATA_LIBSVM_PARSE_H
#define TALLY_DATA_LIBSVM_PARSE_H

#include "tally/layout.h"

#include "base/strbuf.h"

/* Set the first group in a zeroed struct. */
typedef struct tally_libsvm_parser {
    const char *name;
    bool
        has_labels; /* false: whatever a row has for one is passed over, and it gets 0 */
    tally_strbuf *index,
        *value; /* a row's are appended: uint32_t as written, and tally_real */
    tally_status (*end_row)(void *context, double label);
    void *context;

    size_t line;
    size_t indices; /* the largest + 1 */
    size_t zeros;   /* rows with index 0 */
} tally_libsvm_parser;

/* Parses the complete lines of a text, or all if it is the last; *done <- their bytes.  Returns
 * TALLY_FORMAT with file, line and column, or TALLY_MEMORY; never looks past the text.  Local. */
tally_status tally_libsvm_parse(tally_libsvm_parser *in, tally_passage text,
                                bool is_last, size_t *done);

#endif
