/* penalty.h — the tables of the built-in penalties, one a file. */

#ifndef TALLY_PENALTY_PENALTY_H
#define TALLY_PENALTY_PENALTY_H

#include "tally/penalty.h"

#define PENALTY(name) extern const tally_penalty_ops tally_penalty_##name;
#include "optim/penalty/list.def"
#undef PENALTY

/* f, made by tally_penalise, adds the whole slope of its penalty on every rank instead of
 * the rank's share: for gradients that are not summed over ranks. */
void tally_penalise_whole(tally_objective *f);

#endif
