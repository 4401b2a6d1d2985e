/* progress.c — a thread that advances collectives while its rank computes.
 *
 *     while there are tasks    lock, advance those that can go on, unlock, nap
 *     while there are none     sleep
 *
 * An MPI over TCP moves bytes only inside its own calls (Brightwell and Underwood, An
 * analysis of the impact of MPI overlap and independent progress, 2004), and a layer's
 * products last longer than what the sockets hold.  The thread naps instead of
 * spinning: on a machine whose cores all compute it then takes a few per cent of one.
 *
 * One lock guards a comm, all that were split from it and their tasks; every call of
 * comm.h takes it.  A rank that waits holds it and does the work itself, so the thread
 * is of use only while the rank computes, and MPI sees one call at a time.  What a task
 * combines (a sum, a vote) may run in the thread; it touches its own memory alone. */

#include "comm/progress.h"

#include "base/status.h"
#include "base/system/thread.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

typedef struct tally_progress {
    pthread_t thread;
    pthread_mutex_t lock; /* guards all below, and the comms */
    pthread_cond_t work;
    struct timespec nap;
    tally_status (*advance)(tally_comm *c);
    tally_comm *comms;        /* chained by next_moved */
    _Atomic pthread_t holder; /* the thread between enter and leave, or 0 */
    int depth;                /* of nested enters */
    bool has_news;            /* a task was started since the outermost enter */
    bool leaving;
    tally_status status; /* a failure that stops the thread until a caller has it */
    tally_error error;
} tally_progress;

static bool has_work(const tally_progress *p)
{
    const tally_comm *c = p->comms;

    while (c && !c->tasks)
        c = c->next_moved;
    return c && !p->status;
}

/* A short all-reduce enters a dozen times, so only the outermost call takes the lock. */
void tally_progress_enter(const tally_comm *c)
{
    tally_progress *p = c->progress;

    if (!p) return;
    const pthread_t self = pthread_self();

    if (!pthread_equal(atomic_load_explicit(&p->holder, memory_order_relaxed), self)) {
        pthread_mutex_lock(&p->lock);
        atomic_store_explicit(&p->holder, self, memory_order_relaxed);
    }
    p->depth++;
}

/* Waking the thread is a system call, which takes longer than a short message on a
 * fabric.  A task that has ended by now does without. */
void tally_progress_leave(const tally_comm *c)
{
    tally_progress *p = c->progress;

    if (!p || --p->depth > 0) return;
    if (p->has_news && has_work(p)) pthread_cond_signal(&p->work);
    p->has_news = false;
    atomic_store_explicit(&p->holder, (pthread_t)0, memory_order_relaxed);
    pthread_mutex_unlock(&p->lock);
}

void tally_progress_wake(const tally_comm *c)
{
    if (c->progress) c->progress->has_news = true;
}

tally_status tally_progress_status(const tally_comm *c)
{
    tally_progress *p = c->progress;
    const tally_status status = p ? p->status : TALLY_OK;

    if (!status) return TALLY_OK;
    tally_error_restore(&p->error);
    p->status = TALLY_OK;
    p->has_news = true;
    return status;
}

/* ---- the thread ---- */

static const struct timespec long_nap = {.tv_nsec = 2000000};

static void look(tally_progress *p)
{
    for (tally_comm *c = p->comms; c && !p->status; c = c->next_moved) {
        if (!c->tasks) continue;
        p->status = p->advance(c);
        if (p->status) tally_error_save(&p->error);
    }
}

/* A receive that was posted ahead of time needs attention only now and then. */
static bool only_listens(const tally_progress *p)
{
    for (const tally_comm *c = p->comms; c; c = c->next_moved)
        for (const tally_task *t = c->tasks; t; t = t->next)
            if (!t->of_some || t->request_count != 1 || !t->requests->is_receive)
                return false;
    return true;
}

static void *move(void *context)
{
    tally_progress *p = context;

    pthread_mutex_lock(&p->lock);
    while (!p->leaving) {
        if (!has_work(p)) {
            pthread_cond_wait(&p->work, &p->lock);
            continue;
        }
        look(p);
        const bool rests = has_work(p) && only_listens(p);

        pthread_mutex_unlock(&p->lock);
        nanosleep(rests && !p->nap.tv_sec && p->nap.tv_nsec < long_nap.tv_nsec
                      ? &long_nap
                      : &p->nap,
                  NULL);
        pthread_mutex_lock(&p->lock);
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

/* ---- start and end ---- */

tally_status tally_progress_open(tally_comm *c, double nap,
                                 tally_status (*advance)(tally_comm *c))
{
    tally_progress *p = calloc(1, sizeof *p);

    if (!p) return TALLY_FAIL(MEMORY, "no memory for a progress thread");
    p->nap.tv_sec = (time_t)nap;
    p->nap.tv_nsec = (long)(1e9 * (nap - (double)p->nap.tv_sec));
    p->comms = c;
    p->advance = advance;
    p->lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    p->work = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    const int code = tally_thread_start(&p->thread, NULL, move, p);

    if (code) {
        free(p);
        return TALLY_FAIL(MEMORY, "cannot start a progress thread: %s", strerror(code));
    }
    c->progress = p;
    return TALLY_OK;
}

void tally_progress_close(tally_comm *c)
{
    tally_progress *p = c->progress;

    if (!p) return;
    pthread_mutex_lock(&p->lock);
    p->leaving = true;
    pthread_cond_signal(&p->work);
    pthread_mutex_unlock(&p->lock);
    pthread_join(p->thread, NULL);
    pthread_cond_destroy(&p->work);
    pthread_mutex_destroy(&p->lock);
    free(p);
    c->progress = NULL;
}

void tally_progress_join(tally_comm *c, tally_comm *sub)
{
    if (!c->progress) return;
    sub->progress = c->progress;
    tally_progress_enter(c);
    sub->next_moved = c->next_moved;
    c->next_moved = sub;
    tally_progress_leave(c);
}

void tally_progress_part(tally_comm *sub)
{
    tally_progress *p = sub->progress;

    if (!p) return;
    pthread_mutex_lock(&p->lock);
    for (tally_comm **at = &p->comms; *at; at = &(*at)->next_moved) {
        if (*at != sub) continue;
        *at = sub->next_moved;
        break;
    }
    pthread_mutex_unlock(&p->lock);
    sub->progress = NULL;
}
