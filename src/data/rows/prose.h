/* prose.h — finds the separator and the header of a table of texts. */

#ifndef TALLY_DATA_ROWS_PROSE_H
#define TALLY_DATA_ROWS_PROSE_H

#include "data/rows/request.h"
#include "data/tabular/csv/preview.h"

/* Reads the preview; separator 0 is detected.  *first <- the record after the header, or 0
 * without one.  If the text is ambiguous, returns TALLY_FORMAT and names the option to set. */
tally_status tally_prose_detect(tally_preview *p, const tally_stream *s, char separator,
                                const tally_row_request *q, size_t *first);

#endif
