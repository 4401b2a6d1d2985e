/* rows.h — the fingerprints of a source's rows. */

#ifndef TALLY_DATA_SPLIT_ROWS_H
#define TALLY_DATA_SPLIT_ROWS_H

#include "data/split/fingerprints.h"

typedef struct tally_marked_row {
    uint64_t
        fingerprint; /* of the features, so a new label does not make a new sample */
    uint64_t row;
    int32_t label; /* its class, or 0 */
} tally_marked_row;

typedef struct tally_marked_rows {
    tally_marked_row *at; /* owned */
    size_t count;
    uint64_t
        order; /* a hash of the rows with their classes and their original numbers */
} tally_marked_rows;

/* Whether the samples are independent of their position, unlike the windows of a text, and few enough. */
bool tally_source_has_fingerprints(const tally_source *s);

/* m <- the rows of a split that the source has, in their order.  Fails as fetch does. */
tally_status tally_marked_rows_read(tally_marked_rows *m, const tally_source *s,
                                    tally_split split);

void tally_marked_rows_close(tally_marked_rows *m);
#define TALLY_SCOPED_MARKED_ROWS                                                       \
    __attribute__((cleanup(tally_marked_rows_close))) tally_marked_rows

/* Adds the training set and the validation set of a sampler to r.  Of the test set it adds the omitted rows, which an
 * evaluation could not tell without the training set.  *json <- r as printed, with the key "order". */
tally_status tally_rows_record_print(tally_split_record *r, const tally_source *s,
                                     const tally_sampler *p, json_t **json);

#endif
