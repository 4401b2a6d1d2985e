/* state_copy.c — copies of a state, slot by slot. */

#include "train/other/local/state_copy.h"

#include <stdlib.h>
#include <string.h>

tally_status state_copy_open(state_copy *f, const tally_state *s)
{
    *f = (state_copy){.at = calloc(s->count + 1, sizeof *f->at)};
    for (; f->at && f->count < s->count; f->count++) {
        void *copy = tally_allocate(s->bytes[f->count], 1);

        if (!copy) break;
        if (s->bytes[f->count]) memcpy(copy, s->at[f->count], s->bytes[f->count]);
        f->at[f->count] = copy;
    }
    return f->at && f->count == s->count
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for a copy of the optimizer state");
}

void state_copy_close(state_copy *f)
{
    for (size_t k = 0; k < f->count; k++)
        free(f->at[k]);
    free(f->at);
    *f = (state_copy){0};
}

void state_copy_restore(const state_copy *f, const tally_state *s)
{
    for (size_t k = 0; k < f->count; k++)
        if (s->bytes[k]) memcpy(s->at[k], f->at[k], s->bytes[k]);
}
