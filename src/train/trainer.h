/* trainer.h — the tables of the built-in trainers, and what the run offers to them. */

#ifndef TALLY_TRAINER_TRAINER_H
#define TALLY_TRAINER_TRAINER_H

#include "tally/run.h"

#include "base/family.h"
#include "base/status.h"

#define TRAINER(name) extern const tally_trainer_ops tally_trainer_##name;
#include "train/list.def"
#undef TRAINER

/* Whether the trainer that a spec ("server:servers=2") names has that trait; false when
 * there is none of that name.  Local. */
bool tally_trainer_spec_has(const char *spec, tally_trait trait);

/* Whether the run looks at what came of that step (from 1): its metrics, a checkpoint, the
 * end of an epoch.  Local; the same on all ranks. */
bool tally_trainer_shows(const tally_run *run, uint64_t step);

/* Fails with TALLY_DIVERGED where all ranks find the same, so that they need not agree on it. */
#define TRAINER_DIVERGED(...)                                                          \
    tally_error_adopt(TALLY_FAIL(DIVERGED, __VA_ARGS__), tally_error_sentence())

/* Whether it has that trait.  Local. */
bool tally_trainer_has(const tally_trainer_ops *ops, tally_trait trait);

#endif
