/* coroutine.c — a function that runs on its own thread, in turns with its caller.
 *
 * Only one of the two threads runs at a time, so they share data without further locks and
 * MPI sees one call at a time. */

#include "api/dist_optimizer/coroutine.h"

#include "base/system/thread.h"

#include <string.h>

/* Passes the turn to the body or back, and waits until it returns. */
static void pass_turn(coroutine *c, bool to_body)
{
    pthread_mutex_lock(&c->lock);
    c->running = to_body;
    pthread_cond_signal(&c->turn);
    while (c->running == to_body && !c->ended)
        pthread_cond_wait(&c->turn, &c->lock);
    pthread_mutex_unlock(&c->lock);
}

static void *run_body(void *context)
{
    coroutine *c = context;

    pthread_mutex_lock(&c->lock);
    while (!c->running)
        pthread_cond_wait(&c->turn, &c->lock);
    pthread_mutex_unlock(&c->lock);
    c->status = c->body(c->context);
    tally_error_save(&c->error);
    pthread_mutex_lock(&c->lock);
    c->ended = true;
    pthread_cond_signal(&c->turn);
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

static tally_status start(coroutine *c)
{
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->turn, NULL);
    int code = tally_thread_start(&c->thread, NULL, run_body, c);

    c->started = code == 0;
    if (c->started) return TALLY_OK;
    pthread_cond_destroy(&c->turn);
    pthread_mutex_destroy(&c->lock);
    return TALLY_FAIL(MEMORY, "cannot start the trainer's thread: %s", strerror(code));
}

tally_status coroutine_resume(coroutine *c)
{
    if (!c->started) TALLY_TRY(start(c));
    pass_turn(c, true);
    if (c->status) tally_error_restore(&c->error);
    return c->status;
}

tally_status coroutine_yield(coroutine *c)
{
    if (!c->cancelled) pass_turn(c, false);
    return c->cancelled ? TALLY_FAIL(ABORTED, "the optimizer was closed") : TALLY_OK;
}

void coroutine_close(coroutine *c)
{
    if (!c->started) return;
    c->cancelled = true;
    pass_turn(c, true);
    pthread_join(c->thread, NULL);
    pthread_cond_destroy(&c->turn);
    pthread_mutex_destroy(&c->lock);
    c->started = false;
}
