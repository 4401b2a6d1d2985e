/* scheduler.c — who of the ranks of a process computes, who waits, and who is told.
 *
 * A core belongs to one rank at a time, and whoever asked first gets it first.  A rank that
 * waits for a message sleeps until its bell rings. */

#include "comm/transport/virtual/hosted.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

enum { VAIN_LOOKS = 100 };

int tally_hosted_process_of_rank(const tally_host_process *h, int rank)
{
    return h->all->alive[tally_recovery_index_of_rank(h->all, rank)];
}

void tally_scheduler_acquire_core(tally_virtual_rank *me)
{
    tally_host_process *h = me->house;

    h->awake++; /* already: who gives it a core is not to spin beside it */
    me->turn = ++h->asked;
    while (me->turn > h->given)
        pthread_cond_wait(&me->bell, &h->lock);
}

void tally_scheduler_release_core(tally_host_process *h)
{
    h->awake--;
    h->given++;
    for (int i = 0; i < h->count; i++)
        if (h->residents[i].turn == h->given)
            pthread_cond_signal(&h->residents[i].bell);
}

void tally_scheduler_wake_poller(const tally_host_process *h)
{
    if (h->polled) return;
    for (int i = 0; i < h->count; i++) {
        if (!h->residents[i].waits) continue;
        pthread_cond_signal(&h->residents[i].bell);
        return;
    }
}

void tally_scheduler_abort(tally_host_process *h, const char *reason)
{
    if (h->failed) return;
    h->failed = true;
    snprintf(h->reason, sizeof h->reason, "%s", reason);
    for (int i = 0; i < h->count; i++)
        pthread_cond_signal(&h->residents[i].bell);
}

void tally_scheduler_complete(tally_host_process *h, tally_letter *letter)
{
    tally_virtual_rank *owner = &h->residents[letter->owner - h->first];

    letter->time = 0;
    if (!owner->waits) return;
    if (!owner->called) h->called++;
    owner->called = true;
    pthread_cond_signal(&owner->bell);
}

void tally_scheduler_yield(tally_virtual_rank *me)
{
    tally_host_process *h = me->house;

    if (++me->vain < VAIN_LOOKS || h->asked <= h->given) return;
    me->vain = 0;
    tally_scheduler_release_core(h);
    tally_scheduler_acquire_core(me);
}

/* For so many seconds at most. */
static void await_bell(tally_virtual_rank *me, double seconds)
{
    struct timespec until;

    if (isinf(seconds)) {
        pthread_cond_wait(&me->bell, &me->house->lock);
        return;
    }
    clock_gettime(CLOCK_REALTIME, &until);
    double at = (double)until.tv_sec + 1e-9 * (double)until.tv_nsec + seconds;
    until.tv_sec = (time_t)at;
    until.tv_nsec = (long)(1e9 * (at - (double)until.tv_sec));
    pthread_cond_timedwait(&me->bell, &me->house->lock, &until);
}

void tally_scheduler_sleep(tally_virtual_rank *me, double seconds)
{
    me->waits = true;
    await_bell(me, seconds);
    me->waits = false;
    if (me->called) me->house->called--;
    me->called = false;
}
