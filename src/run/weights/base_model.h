/* base_model.h — finds the pretrained model of a run, and checks it. */

#ifndef TALLY_RUN_WEIGHTS_BASE_MODEL_H
#define TALLY_RUN_WEIGHTS_BASE_MODEL_H

#include "tally/run.h"

enum { TALLY_BASE_HASH_MOST = 17 };

/* Sets one option in the run's spec of the model.  Local. */
tally_status tally_base_model_set(tally_run *run, const char *key, const char *value);

/* Makes the model's folder that of this host if it is on the Hub (hub.h), and gives the data the
 * chat templates of the adapter that the run starts from.  Returns TALLY_FILE if the base model
 * is gone.  Local. */
tally_status tally_base_model_find(tally_run *run);

/* hash <- that of the pretrained model of f; "" if it has none.  Returns TALLY_MISMATCH if
 * `recorded` is another hash; it may be NULL. */
tally_status tally_base_model_check(const tally_objective *f, const char *recorded,
                                    char hash[TALLY_BASE_HASH_MOST]);

#endif
