/* saved_schema.h — what the data of an earlier run meant, for one that builds on it. */

#ifndef TALLY_RUN_CHECKPOINT_SAVED_SCHEMA_H
#define TALLY_RUN_CHECKPOINT_SAVED_SCHEMA_H

#include "run/outline.h"

#include <jansson.h>

typedef struct tally_saved_schema {
    bool found;     /* there is an earlier run */
    char *schema;   /* owned; of its data, as tally_source_open_as takes it; or NULL */
    uint64_t apart; /* the seed by which its rows were held out */
    uint64_t epochs, steps; /* that it was to take, as its options say */
} tally_saved_schema;

/* m <- that of the run which goes on, gives the first weights, or is scored.  Returns
 * what reading its description returns.  Local. */
tally_status tally_saved_schema_find(tally_saved_schema *m, const tally_run *run);
void tally_saved_schema_close(tally_saved_schema *m);

/* Adds what this run's data means to its description. */
tally_status tally_saved_schema_write(const job_outline *job, json_t *description);

#endif
