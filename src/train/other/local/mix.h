/* mix.h — the tables of the built-in mixes, one a file. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_MIX_H
#define TALLY_TRAIN_OTHER_LOCAL_MIX_H

#include "tally/mix.h"

#include "base/family.h"

#define MIX(name) extern const tally_mix_ops tally_mix_##name;
#include "train/other/local/list.def"
#undef MIX

/* Repairs a mix's state after a resume in which ranks have taken the private state of others, or,
 * without has_state, the checkpoint's weights and the initial private state.  Collective. */
typedef tally_status mix_recovery(tally_mix *m, bool has_state);

#define MIX(name) mix_recovery mix_recover_##name;
#include "train/other/local/list.def"
#undef MIX

/* The recovery of any mix.  A registered one has none, so its private slots cannot be
 * recovered. */
mix_recovery tally_mix_recover;
bool tally_mix_is_recoverable(const tally_mix *m);

/* Starts a mix that has its initial state from the learner's present weights.  Collective. */
tally_status tally_mix_restart(tally_mix *m);

/* ops->pause of a mix with local steps, or nothing. */
tally_status tally_mix_pause(tally_mix *m);

/* ops->common and ops->owners of what a spec names; NULL and 0 where there is none. */
tally_real *tally_mix_common(const tally_mix *m);
tally_status tally_mix_owners(const char *spec, uint64_t *owners);

/* The weights that the outer optimizer updates, whether or not they are evaluated; NULL: there are none. */
tally_real *tally_mix_shared_weights(const tally_mix *m);

/* How often the run's exchange was used by the end of a step. */
uint64_t tally_mix_rounds(const tally_mix *m, uint64_t step);

/* Opens a mix from a spec such as "none"; within a run, after its learner. Collective. */
tally_status tally_mix_open_in(tally_mix *m, const char *spec,
                               const tally_mix_terms *terms);
void tally_mix_close(tally_mix *m);

/* Returns ops->apart, or false if the mix is not open. Local. */
bool tally_mix_apart(const tally_mix *m);

/* Calls ops->differs; false if there is none or the mix is not open. Local. */
bool tally_mix_differs(const tally_mix *m, uint64_t step);

#endif
