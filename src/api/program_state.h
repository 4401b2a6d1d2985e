/* program_state.h — state as bytes, for a program that writes its own checkpoints. */

#ifndef TALLY_API_PROGRAM_STATE_H
#define TALLY_API_PROGRAM_STATE_H

#include "tally/run.h"

#include "run/checkpoint/arrays.h"

enum { TALLY_STATE_MAX_PARTS = 7, TALLY_STATE_MAX_KEYS = 6 };

/* Everything is borrowed. */
typedef struct tally_program_state {
    const char *what; /* for error messages: "the state of the exchange" */
    tally_run *run;   /* has the options */
    tally_part parts[TALLY_STATE_MAX_PARTS];
    size_t part_count;
    /* Keys and values that must match when the state is restored. */
    const char *metadata[2 * TALLY_STATE_MAX_KEYS];
    char layout[17], ranks[12], rank[12]; /* values that `metadata` may point to */
    char group[12];        /* of local SGD, which need not be the same; empty: none */
    const char *optimizer; /* NULL: the program has its own */
    bool
        names_optimizer; /* the program has chosen it, so a stored one does not count */
} tally_program_state;

/* Fills s->layout, s->ranks and s->rank. */
void tally_program_state_identify(tally_program_state *s, const tally_layout *layout,
                                  const tally_comm *comm);

/* The caller frees *bytes.  Local. */
tally_status tally_program_state_save(const tally_program_state *s, uint64_t step,
                                      void **bytes, size_t *size);

/* Before a restore: gives the run the stored options of a state that fits.  If they differ from its
 * own, the caller opens the method again.  Local if comm is NULL, otherwise collective. */
tally_status tally_program_state_adopt(const tally_program_state *s, tally_comm *comm,
                                       const void *bytes, size_t size,
                                       bool *has_changed);

/* After local restores, which some ranks may lack: all take the step of the latest state, and its
 * exchange and compressor.  Collective. */
tally_status tally_program_state_agree(tally_run *run, tally_comm *comm, uint64_t *step,
                                       bool *has_changed);

/* Changes nothing on failure.  Local if comm is NULL; otherwise collective, and all ranks
 * must restore the same step. */
tally_status tally_program_state_restore(const tally_program_state *s, tally_comm *comm,
                                         const void *bytes, size_t size,
                                         uint64_t *step);

#endif
