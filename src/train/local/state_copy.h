/* state_copy.h — a copy of a state, to restore it later. */

#ifndef TALLY_TRAIN_LOCAL_STATE_COPY_H
#define TALLY_TRAIN_LOCAL_STATE_COPY_H

#include "tally/rule.h"

typedef struct mix_fresh {
    size_t count;
    void **at; /* owned: a copy of each slot */
} mix_fresh;

tally_status mix_fresh_open(mix_fresh *f, const tally_state *s);
void mix_fresh_close(mix_fresh *f);

/* s, which f was opened with, becomes what it was then. */
void mix_fresh_restore(const mix_fresh *f, const tally_state *s);

#endif
