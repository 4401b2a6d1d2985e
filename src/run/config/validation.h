/* validation.h — whether the options of a run go together. */

#ifndef TALLY_RUN_CONFIG_VALIDATION_H
#define TALLY_RUN_CONFIG_VALIDATION_H

#include "tally/run.h"

/* Once trainer, rule, mix and exchange are there, as far as the trainer has them.  Returns
 * TALLY_OPTION.  Local. */
tally_status tally_choices_check(const tally_run *run);

/* Before there is anything to minimise: whether --game is read, and with it nothing that a
 * game would not read.  Local. */
tally_status tally_choices_check_game(const tally_run *run);

#endif
