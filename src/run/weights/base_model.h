/* base_model.h — checks that a run is given the pretrained model that it was trained with. */

#ifndef TALLY_RUN_WEIGHTS_BASE_MODEL_H
#define TALLY_RUN_WEIGHTS_BASE_MODEL_H

#include "tally/run.h"

enum { TALLY_BASE_HASH_MOST = 17 };

/* Returns TALLY_FILE if the options are those of a run whose base model is gone. */
tally_status tally_base_model_find(const tally_config *o);

/* hash <- that of the pretrained model of f; "" if it has none.  Returns TALLY_MISMATCH if
 * `recorded` is another hash; it may be NULL. */
tally_status tally_base_model_check(const tally_objective *f, const char *recorded,
                                    char hash[TALLY_BASE_HASH_MOST]);

#endif
