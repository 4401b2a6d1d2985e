/* environment.h — the tables of the built-in environments, one a file. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_RL_ENVIRONMENT_ENVIRONMENT_H
#define TALLY_TRAIN_RESEARCH_TASK_RL_ENVIRONMENT_ENVIRONMENT_H

#include "tally/environment.h"

#include "base/family.h"

#define ENVIRONMENT(name) extern const tally_environment_ops tally_environment_##name;
#include "train/research/task/rl/environment/list.def"
#undef ENVIRONMENT

/* The `begin` of a game with a single move. */
void environment_begin_stateless(const tally_environment *e, tally_chance *chance,
                                 double *state);

/* Opens an environment from a spec such as "pole:velocities=false". Local. */
tally_status tally_environment_open(tally_environment *e, const char *spec);
void tally_environment_close(tally_environment *e);

#endif
