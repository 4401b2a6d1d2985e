/* trial.h — a whole run of trainer policy, and what came of it. */

#ifndef TEST_TRAINER_POLICY_TRIAL_H
#define TEST_TRAINER_POLICY_TRIAL_H

#include "tally/run.h"

enum { TRIAL_STEPS = 500, TRIAL_WEIGHTS = 4096 }; /* at most */

typedef struct trial {
    const char *settings;                        /* "key=value key=value" */
    double earned[TRIAL_STEPS], kl[TRIAL_STEPS]; /* by player 1; of each step */
    tally_real w[TRIAL_WEIGHTS];
    size_t length;
} trial;

/* comm: "self", "sim:ranks=3". */
tally_status trial_run(trial *t, const char *comm);

#endif
