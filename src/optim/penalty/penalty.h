/* penalty.h — the tables of the built-in penalties, one a file. */

#ifndef TALLY_PENALTY_PENALTY_H
#define TALLY_PENALTY_PENALTY_H

#include "tally/penalty.h"

#include "base/family.h"

#define PENALTY(name) extern const tally_penalty_ops tally_penalty_##name;
#include "optim/penalty/list.def"
#undef PENALTY

/* f, made by tally_penalise, adds the whole slope of its penalty on every rank instead of
 * the rank's share: for gradients that are not summed over ranks. */
void tally_penalise_whole(tally_objective *f);

/* spec "none" gives a penalty without ops. */
tally_status tally_penalty_open(tally_penalty *p, const char *spec);
void tally_penalty_close(tally_penalty *p);

/* The same over those tensors of s that decay; p must have ops.  Local. */
double tally_penalty_add(const tally_penalty *p, const tally_layout *layout,
                         tally_span s, double share, const tally_real *w,
                         tally_real *g);

/* Makes f the objective `of` with the penalty p in the loss of every sample, so that
 * the ranks' shares add up to one whole penalty however samples are dealt.  `gradient`
 * has it in its loss too; `value` measures the loss alone, as evaluation wants it. Both
 * are borrowed and must outlive f; tally_objective_close(f) leaves them as they are.
 * Returns TALLY_MEMORY.  Local. */
tally_status tally_penalise(tally_objective *f, tally_objective *of,
                            const tally_penalty *p);

#endif
