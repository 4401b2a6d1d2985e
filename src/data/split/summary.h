/* summary.h — what a run records of its rows beside their fingerprints. */

#ifndef TALLY_DATA_SPLIT_SUMMARY_H
#define TALLY_DATA_SPLIT_SUMMARY_H

#include "data/split/rows.h"

/* It is of the run's own data, whereas the record also has the trained rows of earlier runs. */
typedef struct tally_rows_summary {
    uint64_t order[3];    /* of each set of the source: see tally_marked_rows */
    uint64_t first, last; /* the fingerprints at the ends of the training data */
    uint64_t trained;     /* distinct samples */
    double duplicates;    /* the share of the rows that have one */
} tally_rows_summary;

/* Adds the training set and the validation set of a sampler to r.  As its test set, r gets the rows that the sampler
 * omits, which an evaluation could not tell without the training set.  *json <- r as printed, with the summary. */
tally_status tally_rows_record_print(tally_split_record *r, const tally_source *s,
                                     const tally_sampler *p, json_t **json);

/* json: as printed above, or NULL. */
tally_rows_summary tally_rows_summary_parse(const json_t *json);

/* Whether `count` independent samples may well have `known` duplicates among the summarized rows. */
bool tally_duplicates_are_chance(const tally_rows_summary *earlier, size_t known,
                                 size_t count);

#endif
