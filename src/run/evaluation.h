/* evaluation.h — how right a model is on a split, class by class or in units. */

#ifndef TALLY_RUN_EVALUATION_H
#define TALLY_RUN_EVALUATION_H

#include "tally/run.h"

#include <jansson.h>

enum { TALLY_VERDICT_CLASSES = 100 }; /* with more, nobody reads the table */

typedef struct tally_verdict {
    size_t
        classes; /* 1: a number is predicted; 0: too many classes, or a text: nothing is
                       counted */
    uint64_t *said; /* owned; [c * classes + p]: rows of class c that are taken for p */
    json_t *names;  /* owned; of the classes, as texts */
    uint64_t count;
    double r2;       /* share of the target's variance that is explained */
    double absolute; /* mean absolute error, in the target's units */
} tally_verdict;

/* Counts over the rows of a split, whose weights are run->w; tally_answers_prepare comes
 * first.  Collective over the holders; v must be closed also after a failure. */
tally_status tally_verdict_open(tally_verdict *v, tally_run *run, tally_split split);
void tally_verdict_close(tally_verdict *v);

/* Of a loss on a split of a text: in bits for each byte, whatever a token is.  NAN where
 * there is no text, or the loss is no likelihood.  Local. */
double tally_verdict_bits(const tally_run *run, tally_split split, double loss);

#endif
