/* column_file.c — any bytes as a column file: every value that is read can be printed. */

#include "data/rows/arrow.h"
#include "fuzz.h"
#include "input_file.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    /* Any other file would start Python. */
    if (count < 8 || memcmp(bytes, TALLY_COLUMN_FILE_MAGIC, 6) != 0) return 0;
    TALLY_SCOPED_ARROW_READER r = {0};
    TALLY_SCOPED_STRBUF text = {0};
    tally_status status =
        tally_arrow_open(&r, input_file(bytes, count), &(tally_row_request){0});

    while (!status && !(status = tally_arrow_next(&r)) && r.rows)
        for (size_t k = 0; k < r.columns; k++)
            for (size_t i = 0; i < r.rows; i++, text.n = 0) {
                tally_arrow_print(&r.column[k], i, &text);
                json_decref(tally_arrow_json(&r.column[k], i));
            }
    assert(status == TALLY_OK || status == TALLY_FORMAT);
    return 0;
}
