/* chosen.h — the model that validation has chosen, with which a run ends.
 *
 * Unless it says otherwise, a function is collective over the ranks that hold weights. */

#ifndef TALLY_RUN_TRAINING_CHOSEN_H
#define TALLY_RUN_TRAINING_CHOSEN_H

#include "tally/run.h"

typedef struct chosen_model {
    tally_state *state; /* slot 0 has its weights; NULL: the run makes no choice */
    tally_state own;    /* that state, unless the cycles have it in their checkpoints */
    tally_real *buffers; /* owned; NULL: the model has none */
    uint64_t end_step;   /* at which it replaces the run's last weights; 0: never */
} chosen_model;

/* Allocates the copy, unless the run has one.  state: open, with a value per weight in slot 0, and
 * borrowed; or NULL.  Local. */
tally_status chosen_open(tally_run *run, tally_state *state);
void chosen_close(tally_run *run);

/* Copies the model that was just validated. */
tally_status chosen_keep(tally_run *run);

/* Copies the model of a checkpoint instead. */
tally_status chosen_read(tally_run *run, const char *checkpoint);

/* The run ends at this step, with the copy as its model. */
tally_status chosen_adopt(tally_run *run);

static inline bool chosen_is_adopted(const chosen_model *m, uint64_t step)
{
    return m->end_step && m->end_step == step;
}

#endif
