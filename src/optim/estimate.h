/* estimate.h — how a run puts a gradient estimator around its objective. */

#ifndef TALLY_OPTIM_ESTIMATE_H
#define TALLY_OPTIM_ESTIMATE_H

#include "tally/estimator.h"

#include "base/family.h"

/* Opens an estimator from a spec such as "svrg:every=2". `of` must outlive e. Local. */
tally_status tally_estimator_open(tally_estimator *e, const char *spec,
                                  tally_objective *of);
void tally_estimator_close(tally_estimator *e);

/* Makes f an objective whose gradient is e's estimate. e is borrowed and must outlive
 * f; tally_objective_close(f) closes neither e nor the wrapped objective. */
void tally_estimate(tally_objective *f, tally_estimator *e);

#endif
