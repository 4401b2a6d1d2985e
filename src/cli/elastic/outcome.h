/* outcome.h — what the ranks of one launch report, and what follows from it. */

#ifndef TALLY_CLI_ELASTIC_OUTCOME_H
#define TALLY_CLI_ELASTIC_OUTCOME_H

#include "cli/elastic/discovery.h"

#include <jansson.h>

/* How a launch has ended, in rising precedence. */
typedef enum outcome_kind {
    OUTCOME_OPEN,
    OUTCOME_FAILED,     /* in a way that may not happen again */
    OUTCOME_STOPPED,    /* after a checkpoint */
    OUTCOME_PERMANENT,  /* a failure that would repeat */
    OUTCOME_INCOMPLETE, /* the hosts lack parts of the checkpoint */
    OUTCOME_FINISHED
} outcome_kind;

typedef struct outcome {
    const elastic_job *job;
    uint64_t processes, exited, succeeded;
    bool stopping; /* the ranks have been asked to */

    outcome_kind kind;
    double since; /* it is not open */
    int code;
    bool killed;                   /* the first failure was a signal */
    char culprit[HOST_NAME_BYTES]; /* the host that has caused it; "": not known */
    char reason[HOST_NAME_BYTES + 128];
} outcome;

/* Takes a message of a rank on that host; others than those about its end are ignored. */
void outcome_take(outcome *o, const char *host_name, const json_t *message);

/* The launch has failed in a way that no rank reports. */
void outcome_fail(outcome *o, int code, const char *reason);

/* mpirun has exited. */
void outcome_take_mpirun(outcome *o, int code);

#endif
