/* coroutine.h — a function that runs on its own thread, in turns with its caller. */

#ifndef TALLY_API_DIST_OPTIMIZER_COROUTINE_H
#define TALLY_API_DIST_OPTIMIZER_COROUTINE_H

#include "base/status.h"

#include <pthread.h>

typedef struct coroutine {
    /* Set by the owner; the other fields start at 0. */
    tally_status (*body)(void *context);
    void *context;

    bool started, running, ended, cancelled;
    tally_status status; /* of the body, once it has ended */
    tally_error error;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t turn;
} coroutine;

/* Runs the body until it yields or ends.  Once it has ended, returns its status, with its
 * error message. */
tally_status coroutine_resume(coroutine *c);

/* In the body: returns to the caller until the next resume.  Returns TALLY_ABORTED if the
 * coroutine is being closed; the body must then return. */
tally_status coroutine_yield(coroutine *c);

void coroutine_close(coroutine *c);

#endif
