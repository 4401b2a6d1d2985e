/* session.h — a whole run of a real model on simulated ranks, and what it ended with. */

#ifndef TEST_TRAINER_SESSION_H
#define TEST_TRAINER_SESSION_H

#include "tally/run.h"

typedef struct session {
    const char *model;    /* a spec, which may contain spaces */
    const char *settings; /* "rule=sgd batch=4" */
    const char *more;     /* optional: further settings, which win */
    int ranks;
    const char *out; /* optional: the run folder */
    bool resumes;
    bool evaluates; /* on the test set, after every step */

    /* Results, of rank 0. */
    bool opened;
    double loss; /* on the test set */
    uint64_t steps;
    uint64_t weights, buffers; /* hashes */
    double loss_scale;         /* 0: there is none */
} session;

tally_status session_run(session *s);

/* Leaves the run folder as if the run had been killed after its first checkpoint. */
void session_rewind(const char *out);

#endif
