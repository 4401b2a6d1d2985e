/* self.c — one rank in one process, without MPI.
 *
 * Messages to oneself are buffered.  A wait that nothing can satisfy any more is a
 * deadlock and says so at once.  Time is the wall clock. */

#include "base/system/clock.h"
#include "comm/comm.h"
#include "comm/transport/mailbox.h"
#include "comm/transport/mpi/launcher.h"

#include <math.h>
#include <stdlib.h>
#include <time.h>

typedef struct home { /* of a rank and all comms split from it */
    tally_desk desk;
    tally_mailbox mailbox;
    int contexts;
    bool aborted;
} home;

static home *home_of(const tally_comm *c)
{
    const tally_local_comm *s = c->inner;

    return s->transport;
}

static double now(tally_comm *c)
{
    (void)c;
    return tally_monotonic_seconds();
}

static tally_status enter(const tally_comm *c)
{
    if (home_of(c)->aborted) return TALLY_FAIL(ABORTED, "the rank was aborted");
    return TALLY_OK;
}

static tally_status isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                          tally_request *r)
{
    home *h = home_of(c);
    tally_letter *send;

    TALLY_TRY(enter(c));
    TALLY_TRY(tally_letter_open(&h->desk, r, c->inner, to, tag, &send));
    send->data = p;
    send->bytes = n;
    tally_letter_let_go(r);
    if (tally_mailbox_send(&h->mailbox, send))
        tally_letter_close(&h->desk, send);
    else
        TALLY_TRY(tally_mailbox_buffer(&h->mailbox, &h->desk, send));
    return TALLY_OK;
}

static tally_status irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                          tally_request *r)
{
    home *h = home_of(c);
    tally_letter *receive;

    TALLY_TRY(enter(c));
    TALLY_TRY(tally_letter_open(&h->desk, r, c->inner, from, tag, &receive));
    receive->room = p;
    receive->bytes = most;
    tally_letter *send = tally_mailbox_receive(&h->mailbox, receive);
    if (send) tally_letter_close(&h->desk, send);
    return TALLY_OK;
}

static tally_status test(tally_comm *c, tally_request *r, bool *done, tally_note *note)
{
    const tally_letter *letter = tally_letter_of(r);

    TALLY_TRY(enter(c));
    *done = !letter || letter->matched;
    if (*done) TALLY_TRY(tally_letter_finish(&home_of(c)->desk, r, note));
    return TALLY_OK;
}

static void sleep_until(double deadline)
{
    double whole = floor(deadline);
    struct timespec t = {.tv_sec = (time_t)whole,
                         .tv_nsec = (long)(1e9 * (deadline - whole))};

    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL) != 0)
        continue;
}

static tally_status wait_some(tally_comm *c, tally_request *const *r, size_t n,
                              double deadline, int *which, tally_note *note)
{
    const tally_request *waiting = NULL;
    bool done;

    *which = -1;
    TALLY_TRY(enter(c));
    for (size_t i = 0; i < n; i++) {
        if (!r[i]->active) continue;
        waiting = r[i];
        TALLY_TRY(test(c, r[i], &done, note));
        if (!done) continue;
        *which = (int)i;
        return TALLY_OK;
    }
    if (!waiting) return TALLY_OK;
    if (deadline <= now(c)) return TALLY_OK;
    if (isinf(deadline))
        return TALLY_FAIL(DEADLOCK,
                          "rank 0 waits to receive from itself (tag %d), and no "
                          "other rank can send",
                          waiting->tag);
    sleep_until(deadline);
    return TALLY_OK;
}

static void abandon(tally_comm *c, tally_request *r)
{
    home *h = home_of(c);
    tally_letter *letter = tally_letter_of(r);

    if (!letter) return;
    tally_mailbox_remove(&h->mailbox, letter);
    tally_letter_close(&h->desk, letter);
}

static tally_status split(tally_comm *c, int color, int key, tally_comm **sub)
{
    (void)color;
    (void)key;
    return tally_local_open(c, home_of(c), NULL, ++home_of(c)->contexts, sub);
}

/* A comm that a program has opened owns its home. */
static void close_comm(tally_comm *c)
{
    if (c->opened) {
        tally_desk_close(&home_of(c)->desk);
        free(home_of(c));
    }
    tally_local_close(c);
}

static tally_status open(const void *options, const void *from, tally_comm **c)
{
    TALLY_TRY(tally_launcher_check(getenv, "self", 1));
    const tally_comm job = {.ops = &tally_comm_self, .options = options, .size = 1};
    home *h = calloc(1, sizeof *h);
    tally_status status = h ? tally_local_open(&job, h, NULL, 0, c)
                            : TALLY_FAIL(MEMORY, "no memory for a comm");

    (void)from;
    if (status) free(h);
    return status;
}

static void abort_rank(tally_comm *c, int code)
{
    (void)code;
    home_of(c)->aborted = true;
}

tally_status tally_self_enter(tally_body body, void *context)
{
    home h = {.contexts = 0};
    const tally_comm job = {.ops = &tally_comm_self, .size = 1};
    tally_status status = tally_local_run(&job, &h, body, context);

    if (!status && h.aborted) status = TALLY_FAIL(ABORTED, "the rank was aborted");
    tally_desk_close(&h.desk);
    return status;
}

static tally_status launch(const void *options, tally_body body, void *context)
{
    (void)options;
    TALLY_TRY(tally_launcher_check(getenv, "self", 1));
    return tally_self_enter(body, context);
}

const tally_comm_ops tally_comm_self = {
    .about = {.name = "self",
              .brief = "one rank in one process, without MPI",
              .paper = ""},
    .launch = launch,
    .isend = isend,
    .irecv = irecv,
    .test = test,
    .wait_some = wait_some,
    .abandon = abandon,
    .split = split,
    .share = tally_local_window,
    .unshare = tally_local_unshare,
    .abort = abort_rank,
    .now = now,
    .close = close_comm,
    .open = open,
};
