/* saved_schema.h — the data schema of an earlier run, for a run that builds on it. */

#ifndef TALLY_RUN_CHECKPOINT_SAVED_SCHEMA_H
#define TALLY_RUN_CHECKPOINT_SAVED_SCHEMA_H

#include "plan/facts.h"
#include "run/outline.h"

#include <jansson.h>

typedef struct tally_saved_schema {
    bool found;             /* there is an earlier run */
    char *schema;           /* owned; as tally_source_open_as takes it; may be NULL */
    uint64_t apart;         /* seed of its validation split */
    uint64_t epochs, steps; /* its planned length */
    bool holds_out, has_same_data; /* as far as --data tells */
    uint64_t order;                /* in block order, the hash of its blocks; else 0 */
    bool is_unchecked;             /* it has UNCHECKED_DATA_KEY */
    bool skips_validation;         /* it has trained on rows that are now held out */
    bool fixes_holdout;  /* it gives the initial weights, and had the same samples */
    bool shares_holdout; /* and the new run validates on what it has held out */

    char shards[64]; /* its --shards */
} tally_saved_schema;

/* Reads the schema of the run that is resumed, supplies the initial weights, or is
 * evaluated.  Returns the errors of reading its description.  Local. */
tally_status tally_saved_schema_find(tally_saved_schema *m, const tally_run *run);

/* Adds this run's schema and validation seed to its description. */
tally_status tally_saved_schema_write(const job_outline *job, json_t *description);

#endif
