/* estimator.h — the tables of the built-in estimators, one per file. */

#ifndef TALLY_OPTIM_ESTIMATOR_ESTIMATOR_H
#define TALLY_OPTIM_ESTIMATOR_ESTIMATOR_H

#include "optim/estimate.h"

#define ESTIMATOR(name) extern const tally_estimator_ops tally_estimator_##name;
#include "optim/estimator/list.def"
#undef ESTIMATOR

#endif
