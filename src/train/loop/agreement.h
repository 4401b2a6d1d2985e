/* agreement.h — what all ranks know of a step before any of them moves a weight. */

#ifndef TALLY_TRAIN_LOOP_AGREEMENT_H
#define TALLY_TRAIN_LOOP_AGREEMENT_H

#include "train/synchronous/census.h"

typedef struct trainer_agreement {
    tally_run *run; /* borrowed */
    tally_gather reports;
    step_report mine;       /* of the step under way */
    const step_report *all; /* borrowed: of all ranks, of the last step read */
    census census;
} trainer_agreement;

/* Collective. */
tally_status trainer_agreement_open(trainer_agreement *a, tally_run *run);
void trainer_agreement_close(trainer_agreement *a);

/* A step begins: before its first collective. */
void trainer_agreement_begin(trainer_agreement *a);

/* Counts what is not finite in what this rank says over s, while that is in the cache
 * still. */
void trainer_agreement_look(trainer_agreement *a, tally_span s, const tally_real *v);

/* Sends this rank's report, and later waits for those of all.  g: what it says.
 * Returns TALLY_DIVERGED or TALLY_MISMATCH, agreed by all, when a loss is not finite or
 * ranks have called different collectives; the verdict's score is there all the same.
 * Collective. */
tally_status trainer_agreement_tell(trainer_agreement *a, const tally_score *score,
                                    const tally_real *g);
tally_status trainer_agreement_hear(trainer_agreement *a, step_verdict *verdict);

/* text <- what else may have made weights infinite: a codec that cannot hold a large
 * gradient, where a lower rate does not help; "" for other codecs. */
void trainer_suspect_codec(const tally_run *run, char *text, size_t room);

#endif
