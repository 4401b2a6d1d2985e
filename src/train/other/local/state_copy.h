/* state_copy.h — a copy of a state, to restore it later. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_STATE_COPY_H
#define TALLY_TRAIN_OTHER_LOCAL_STATE_COPY_H

#include "tally/rule.h"

typedef struct state_copy {
    size_t count;
    void **at; /* owned: a copy of each slot */
} state_copy;

tally_status state_copy_open(state_copy *f, const tally_state *s);
void state_copy_close(state_copy *f);

/* s, which f was opened with, becomes what it was then. */
void state_copy_restore(const state_copy *f, const tally_state *s);

#endif
