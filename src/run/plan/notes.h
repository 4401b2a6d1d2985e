/* notes.h — what a run keeps of the derivation of its recipe. */

#ifndef TALLY_RUN_RECIPE_NOTES_H
#define TALLY_RUN_RECIPE_NOTES_H

#include <stddef.h>
#include <stdint.h>

enum { RECIPE_OPTIONS_MAX = 12, RECIPE_REASON_MAX = 256 };

typedef struct recipe_note {
    const char *option;
    char reason[RECIPE_REASON_MAX];
} recipe_note;

typedef struct recipe_notes {
    recipe_note at[RECIPE_OPTIONS_MAX];
    size_t count;
    uint64_t useful_workers; /* 0 unless the job is too small for those that it has */
} recipe_notes;

#endif
