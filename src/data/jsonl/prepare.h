/* prepare.h — tokenizes the examples of one split into the block store. */

#ifndef TALLY_DATA_JSONL_PREPARE_H
#define TALLY_DATA_JSONL_PREPARE_H

#include "data/jsonl/tokenize.h"

/* Set the first group in a zeroed struct, which then does not move. */
typedef struct tally_example_split {
    tally_input input; /* open */
    tally_row_request request;
    const char *columns, *ignore; /* the options */

    tally_tokenizing settings; /* with which each unit starts; it owns nothing */
    tally_example_counts counts;
    uint64_t *unit_start; /* owned: the tokens before each unit of this host */
    uint64_t hash;
} tally_example_split;

/* Collective.  z gives the settings, and ends as if it had read the examples itself.  Fails as
 * tally_tokenize_records. */
tally_status tally_example_split_prepare(tally_example_split *p, tally_tokenizing *z);

void tally_example_split_close(tally_example_split *p);

#endif
