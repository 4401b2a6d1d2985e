/* range.h — what a search varies: an option of a run, and the values that it may have.
 *
 *     rate=1e-4..1       numbers, here by their logarithm: more than two powers of ten
 *     batch=32..512      whole numbers, where the option is a count
 *     rule=adam|sgd      words
 *
 * A search sees places in [0, 1) alone.  A place and the text of its value belong to each
 * other: what is trained is what is written, and can be typed again. */

#ifndef TALLY_OPTIM_SEARCH_RANGE_H
#define TALLY_OPTIM_SEARCH_RANGE_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

enum {
    TALLY_RANGES_MOST = 16,
    TALLY_CHOSEN_MOST = 128 /* bytes of a value, with the NUL */
};

typedef struct tally_range {
    char text[640];  /* as it was typed */
    char name[64];   /* of the option */
    char words[512]; /* "adam|sgd"; "": numbers */
    int count;       /* of words */
    double low, high;
    bool whole, by_logarithm;
} tally_range;

/* r <- what text says.  whole: the option takes whole numbers.  Returns TALLY_OPTION. */
tally_status tally_range_read(tally_range *r, const char *text, bool whole);

/* The value at a place, as a user would type it. */
void tally_range_print(const tally_range *r, double position,
                       char text[TALLY_CHOSEN_MOST]);

/* *place <- that of a value; false when the range does not have it. */
bool tally_range_find(const tally_range *r, const char *text, double *position);

#endif
