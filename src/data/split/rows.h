/* rows.h — the fingerprints of a source's rows. */

#ifndef TALLY_DATA_SPLIT_ROWS_H
#define TALLY_DATA_SPLIT_ROWS_H

#include "data/split/fingerprints.h"

typedef struct tally_marked_row {
    uint64_t
        fingerprint; /* first; of the features, so a new label makes no new sample */
    uint64_t row;
    int32_t label; /* its class, or 0 */
} tally_marked_row;

typedef struct tally_marked_rows {
    tally_marked_row *at; /* owned */
    size_t count;
    uint64_t
        order; /* a hash of the rows with their classes and their original numbers */
} tally_marked_rows;

/* Whether the samples are independent of their position, unlike the windows of a text. */
bool tally_source_has_fingerprints(const tally_source *s);

/* Whether they are few enough for a run to record them. */
bool tally_source_fits_record(const tally_source *s);

/* m <- the rows of a split that the source has, in their order.  Fails as fetch does. */
tally_status tally_marked_rows_read(tally_marked_rows *m, const tally_source *s,
                                    tally_split split);

void tally_marked_rows_close(tally_marked_rows *m);
#define TALLY_SCOPED_MARKED_ROWS                                                       \
    __attribute__((cleanup(tally_marked_rows_close))) tally_marked_rows

#endif
