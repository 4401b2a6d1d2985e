/* hosted.c — several ranks in each process: what they say to each other.
 *
 *     to a rank of the same process    from memory to memory, by its mailbox
 *     to one of another process        over the comm below (wire.c): mpi, or self
 *
 * Which process has which ranks is nowhere to be seen from above: sums, votes and all
 * else are taken in an order that depends on how many ranks there are and on nothing
 * else, so weights are the same on any number of processes.  That is why ranks have no
 * windows here and ask no library to add.
 *
 * Ranks are threads.  At most as many compute at a time as the process has cores; who
 * waits gives its core away.  One of those who wait looks after the comm below: without
 * a pause when nobody computes here, else with naps in between. */

#include "comm/transport/virtual/hosted.h"

#include "comm/recovery/snapshots.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

static const double at_once = -(double)INFINITY, longest_look = 1e-3, nap = 1e-4,
                    between_looks = 1e-4;         /* seconds */
static const size_t long_bytes = (size_t)1 << 16; /* a send of more is not buffered */

static const tally_option options_table[] = {
    TALLY_OPTION(COUNT, tally_hosted_options, ranks, "0", "[0, 4096]",
                 "how many ranks all processes have together; 0: one each"),
    TALLY_OPTION(FLAG, tally_hosted_options, guard, "false", NULL,
                 "the others take over the ranks of a process that is lost"),
    TALLY_OPTION(REAL, tally_hosted_options, patience, "5", "(0, inf)",
                 "seconds of silence after which a process is lost that has not ended"),
    TALLY_END,
};

static tally_hosted_comm *seat_of(const tally_comm *c)
{
    return c->inner;
}

static tally_host_process *house_of(const tally_comm *c)
{
    return seat_of(c)->me->house;
}

tally_host_process *tally_hosted_process(const tally_comm *c)
{
    bool whole = c && c->ops == &tally_comm_hosted && seat_of(c)->context == 0;

    return whole ? house_of(c) : NULL;
}

static tally_status fail_if_ended(const tally_host_process *h)
{
    return h->failed ? TALLY_FAIL(ABORTED, "%s", h->reason) : TALLY_OK;
}

/* ---- messages ---- */

/* A send and a receive have met. */
static tally_status meet(tally_host_process *h, tally_letter *send,
                         tally_letter *receive)
{
    tally_status status = TALLY_OK;

    if (!send->data && send->bytes && !receive->too_long)
        status = tally_mux_fetch(&h->wire, send->process, send->ticket, receive->room,
                                 send->bytes, receive);
    else
        tally_scheduler_complete(h, receive);
    if (send->owner < 0)
        tally_letter_close(&h->desk, send);
    else
        tally_scheduler_complete(h, send); /* its rank still holds it */
    return status;
}

/* Owner -1: no rank asks for it. */
static tally_letter *blank(const tally_comm *c, int peer, int tag, tally_request *r)
{
    tally_letter *letter = tally_letter_open(&house_of(c)->desk, r);

    if (!letter) return NULL;
    letter->context = seat_of(c)->context;
    letter->owner = seat_of(c)->me->rank;
    letter->peer = peer;
    letter->tag = tag;
    return letter;
}

/* To a mailbox of this process: what is not long is done at once. */
static tally_status post_here(tally_host_process *h, int to, tally_letter *send,
                              tally_request *r)
{
    tally_mailbox *mailbox = &h->residents[to - h->first].mailbox;
    bool is_long = r && send->bytes > long_bytes;

    if (!is_long) send->owner = -1;
    if (r && !is_long) tally_letter_let_go(r);
    tally_letter *receive = tally_mailbox_send(mailbox, send);
    if (receive) return meet(h, send, receive);
    return is_long || !send->data ? TALLY_OK
                                  : tally_mailbox_buffer(mailbox, &h->desk, send);
}

static tally_status post_away(const tally_comm *c, int to, tally_letter *send,
                              tally_request *r)
{
    tally_host_process *h = house_of(c);
    tally_envelope address = {.to = to,
                              .context = send->context,
                              .from = c->rank,
                              .tag = send->tag,
                              .bytes = send->bytes};
    bool copied;

    TALLY_TRY(tally_mux_send(&h->wire, tally_hosted_process_of_rank(h, to), address,
                             send->data, send, &copied));
    if (!copied) return TALLY_OK;
    tally_letter_let_go(r);
    tally_letter_close(&h->desk, send);
    return TALLY_OK;
}

static tally_status deliver(void *house, const tally_envelope *to, int process,
                            const void *data)
{
    tally_host_process *h = house;
    tally_request nobody;

    if (to->to == TALLY_SNAPSHOT_DESTINATION)
        return tally_snapshots_receive_replica(h, to, process, data);
    tally_letter *send = tally_letter_open(&h->desk, &nobody);
    if (!send) return TALLY_FAIL(MEMORY, "no memory for a message");
    send->context = to->context;
    send->peer = to->from;
    send->tag = to->tag;
    send->bytes = (size_t)to->bytes;
    send->data = data;
    send->process = process;
    send->ticket = to->ticket;
    return post_here(h, to->to, send, NULL);
}

static tally_status send_locked(tally_comm *c, int to, int tag, const void *p, size_t n,
                                tally_request *r)
{
    tally_host_process *h = house_of(c);
    int there = seat_of(c)->members[to];

    TALLY_TRY(fail_if_ended(h));
    tally_letter *send = blank(c, c->rank, tag, r);
    if (!send) return TALLY_FAIL(MEMORY, "no memory for a message");
    send->data = p ? p : "";
    send->bytes = n;
    return there >= h->first && there < h->first + h->count
               ? post_here(h, there, send, r)
               : post_away(c, there, send, r);
}

static tally_status isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                          tally_request *r)
{
    tally_host_process *h = house_of(c);

    pthread_mutex_lock(&h->lock);
    tally_status status = send_locked(c, to, tag, p, n, r);
    if (!status) status = tally_mux_flush(&h->wire);
    pthread_mutex_unlock(&h->lock);
    return status;
}

static tally_status receive_locked(tally_comm *c, int from, int tag, void *p,
                                   size_t most, tally_request *r)
{
    tally_host_process *h = house_of(c);

    TALLY_TRY(fail_if_ended(h));
    tally_letter *receive = blank(c, from, tag, r);
    if (!receive) return TALLY_FAIL(MEMORY, "no memory for a message");
    receive->room = p;
    receive->bytes = most;
    tally_letter *send = tally_mailbox_receive(&seat_of(c)->me->mailbox, receive);
    return send ? meet(h, send, receive) : TALLY_OK;
}

static tally_status irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                          tally_request *r)
{
    tally_host_process *h = house_of(c);

    pthread_mutex_lock(&h->lock);
    tally_status status = receive_locked(c, from, tag, p, most, r);
    if (!status) status = tally_mux_flush(&h->wire);
    pthread_mutex_unlock(&h->lock);
    return status;
}

/* The first of the active requests that is done, else -1; *any: one is active. */
static int find_done(tally_request *const *r, size_t n, bool *any)
{
    *any = false;
    for (size_t i = 0; i < n; i++) {
        if (!r[i]->active) continue;
        const tally_letter *letter = tally_letter_of(r[i]);

        *any = true;
        if (!letter || letter->time <= 0) return (int)i;
    }
    return -1;
}

static tally_status look(tally_host_process *h, double deadline)
{
    TALLY_TRY(fail_if_ended(h));
    return tally_mux_poll(&h->wire, deadline);
}

/* By a rank that computes: once for all that do so at the time. */
static tally_status glance(tally_host_process *h)
{
    double time = tally_now(h->wire.below);

    if (h->all->count == 1 || time < h->glanced + between_looks)
        return fail_if_ended(h);
    h->glanced = time;
    return look(h, at_once);
}

static tally_status test(tally_comm *c, tally_request *r, bool *done, tally_note *note)
{
    tally_host_process *h = house_of(c);
    bool any;

    pthread_mutex_lock(&h->lock);
    tally_status status = fail_if_ended(h);
    if (!status && find_done(&r, 1, &any) < 0) status = glance(h);
    *done = status || find_done(&r, 1, &any) == 0;
    if (!status && *done) status = tally_letter_finish(&h->desk, r, note);
    if (!*done) tally_scheduler_yield(seat_of(c)->me);
    pthread_mutex_unlock(&h->lock);
    return status;
}

/* ---- waiting ---- */

static double now(tally_comm *c)
{
    const tally_host_process *h = house_of(c);

    return tally_now(h->wire.below);
}

/* Nobody computes here, or is about to: who waits may stay with the comm below.  Else it
 * looks now and then if there is a core for that, and those who compute do in between. */
static tally_status wait_a_little(tally_comm *c, double deadline)
{
    tally_virtual_rank *me = seat_of(c)->me;
    tally_host_process *h = me->house;
    bool idle = h->awake + h->called == 0, spare = h->given > h->asked;

    if (h->all->count > 1 && !h->polled && idle) {
        h->polled = true;
        tally_status status = look(h, fmin(deadline, now(c) + longest_look));
        h->polled = false;
        return status;
    }
    bool naps = h->all->count > 1 && !h->polled && spare && !h->naps;
    if (naps) h->naps = true;
    tally_scheduler_sleep(me, naps ? fmin(deadline - now(c), nap) : deadline - now(c));
    if (naps) h->naps = false;
    return naps && !h->polled ? look(h, at_once) : fail_if_ended(h);
}

/* Without a core, until one of r is done or the time is up. */
static tally_status wait_for_one(tally_comm *c, tally_request *const *r, size_t n,
                                 double deadline)
{
    tally_host_process *h = house_of(c);
    tally_status status = TALLY_OK;
    bool any;

    while (!status && find_done(r, n, &any) < 0 && now(c) < deadline)
        status = wait_a_little(c, deadline);
    if (h->given > h->asked + 1) tally_scheduler_wake_poller(h);
    return status;
}

static tally_status wait_locked(tally_comm *c, tally_request *const *r, size_t n,
                                double deadline, int *which, tally_note *note)
{
    tally_host_process *h = house_of(c);
    bool any;

    TALLY_TRY(fail_if_ended(h));
    *which = find_done(r, n, &any);
    if (*which < 0 && any && !(deadline > 0)) {
        TALLY_TRY(glance(h));
        *which = find_done(r, n, &any);
    }
    if (*which < 0 && any && deadline > 0 && deadline > now(c)) {
        tally_scheduler_release_core(h);
        tally_status status = wait_for_one(c, r, n, deadline);
        tally_scheduler_acquire_core(seat_of(c)->me);
        seat_of(c)->me->vain = 0;
        TALLY_TRY(status);
        *which = find_done(r, n, &any);
    }
    if (*which >= 0) return tally_letter_finish(&h->desk, r[*which], note);
    if (any) tally_scheduler_yield(seat_of(c)->me);
    return TALLY_OK;
}

static tally_status wait_some(tally_comm *c, tally_request *const *r, size_t n,
                              double deadline, int *which, tally_note *note)
{
    tally_host_process *h = house_of(c);

    pthread_mutex_lock(&h->lock);
    tally_status status = wait_locked(c, r, n, deadline, which, note);
    pthread_mutex_unlock(&h->lock);
    return status;
}

static void abandon(tally_comm *c, tally_request *r)
{
    tally_host_process *h = house_of(c);

    pthread_mutex_lock(&h->lock);
    tally_letter *letter = tally_letter_of(r);
    if (letter) {
        tally_mux_cancel(&h->wire, letter);
        for (int i = 0; i < h->count; i++)
            tally_mailbox_remove(&h->residents[i].mailbox, letter);
        tally_letter_close(&h->desk, letter);
    }
    pthread_mutex_unlock(&h->lock);
}

static void poll(tally_comm *c)
{
    tally_host_process *h = house_of(c);

    pthread_mutex_lock(&h->lock);
    if (glance(h)) tally_error_clear(); /* the next call finds out */
    tally_scheduler_yield(seat_of(c)->me);
    pthread_mutex_unlock(&h->lock);
}

/* ---- the rest ---- */

/* A host goes by what the comm below calls it. */
static int host_of(const tally_comm *c, int rank)
{
    const tally_host_process *h = house_of(c);
    const tally_comm *below = h->wire.below;
    int process = tally_hosted_process_of_rank(h, seat_of(c)->members[rank]);

    return below->ops->host_of ? below->ops->host_of(below, process) : 0;
}

/* Once: what others say after that is what came of it, or of a process that is lost. */
static void abort_all(tally_comm *c, int code)
{
    tally_host_process *h = house_of(c);
    char reason[64];

    snprintf(reason, sizeof reason, "rank %d aborted: code %d", seat_of(c)->me->rank,
             code);
    pthread_mutex_lock(&h->lock);
    bool ends = h->failed;
    tally_scheduler_abort(h, reason);
    pthread_mutex_unlock(&h->lock);
    if (ends) return;
    pthread_mutex_lock(&h->wire.turn);
    tally_abort(h->wire.below, code);
    pthread_mutex_unlock(&h->wire.turn);
}

static tally_status launch(const void *options, tally_body body, void *context)
{
    tally_hosted_job terms = {options, &tally_comm_hosted, deliver, body, context};

    return tally_hosted_run(&terms);
}

const tally_comm_ops tally_comm_hosted = {
    .about = {.name = "hosted",
              .brief = "several ranks in each process; the same bits on any number",
              .paper = "",
              .options = options_table,
              .options_size = sizeof(tally_hosted_options)},
    .launch = launch,
    .isend = isend,
    .irecv = irecv,
    .test = test,
    .wait_some = wait_some,
    .abandon = abandon,
    .split = tally_hosted_split,
    .host_of = host_of,
    .poll = poll,
    .abort = abort_all,
    .now = now,
    .close = tally_hosted_close,
};
