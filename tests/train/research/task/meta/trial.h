/* trial.h — a whole run on data, and what came of it. */

#ifndef TEST_TRAINER_META_TRIAL_H
#define TEST_TRAINER_META_TRIAL_H

#include "tally/run.h"

enum { TRIAL_LENGTH = 5000, TRIAL_POINTS = 8 };

typedef struct trial {
    const char *settings, *resume; /* "trainer=meta batch=8" */
    /* Optional: what to do with an open run instead of training. */
    tally_status (*use)(tally_run *run);

    /* What came of it, on rank 0. */
    tally_real w[TRIAL_LENGTH];
    size_t length;
    double curve[TRIAL_POINTS]; /* the loss of test tasks after so many steps */
    tally_result result;
} trial;

tally_status trial_run(trial *t, const char *comm);

/* Runs it on 1, 2 and 4 ranks that take 8 samples a step together: weights and test loss must
 * be within the tolerance.  settings: without a batch. */
void trial_compare_ranks(const char *settings, double tolerance);

/* The run is refused by TALLY_OPTION with these words. */
void trial_refuse(const char *settings, const char *words);

#endif
