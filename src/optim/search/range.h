/* range.h — one dimension of a search space: an option of a run and its possible
 * values.
 *
 *     lr=1e-4..1             numbers; on a log scale if they span over two decades
 *     batch-size=32..512     integers, if the option is a count
 *     optimizer=adam|sgd     categories
 *
 * A search sees only positions in [0, 1).  Positions are rounded to printable values,
 * so the reported value is exactly the one that was trained with. */

#ifndef TALLY_OPTIM_SEARCH_RANGE_H
#define TALLY_OPTIM_SEARCH_RANGE_H

#include "tally/status.h"

#include <stdint.h>

enum {
    TALLY_RANGES_MOST = 16,
    TALLY_CHOSEN_MOST = 128 /* bytes of a value, with the NUL */
};

typedef struct tally_range {
    char text[640];  /* as it was typed */
    char name[64];   /* of the option */
    char words[512]; /* "adam|sgd"; "": numbers */
    int count;       /* number of categories */
    double low, high;
    bool whole, by_logarithm;
} tally_range;

/* Parses text into r.  whole: the option takes integers.  Returns TALLY_OPTION. */
tally_status tally_range_read(tally_range *r, const char *text, bool whole);

/* The center of the category at a position; of numbers, the position itself. */
double tally_range_snap(const tally_range *r, double position);

/* The value at a position, as a user would type it. */
void tally_range_print(const tally_range *r, double position,
                       char text[TALLY_CHOSEN_MOST]);

/* *position <- that of a value; false if it is outside the range. */
bool tally_range_find(const tally_range *r, const char *text, double *position);

/* Whether a position is in the outer tenth at either end, or has the lowest or highest of the numbers. */
bool tally_range_is_edge(const tally_range *r, double position);

#endif
