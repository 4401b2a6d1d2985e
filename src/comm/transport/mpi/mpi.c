/* mpi.c — ranks as processes of an MPI job.
 *
 * The one file that sends by MPI: job.c starts and ends it, library.c asks it what it is,
 * smpi.h says what is otherwise on a simulated one.  It needs MPI_THREAD_SERIALIZED, works on a copy of
 * MPI_COMM_WORLD so that a host program's messages stay apart, and lets MPI return its
 * errors.  Counts of MPI 3 are int: a message of more bytes travels as one value of a
 * type made for it, of megabytes and a remainder.
 *
 * Waiting tests all requests at once; after a time (polling.h) it offers the core to
 * others each time, for there may be more ranks than cores.  Between hosts, where a
 * message takes longer than that, it naps instead: who yields gives up a whole turn on
 * a core that others want.  Collectives are moved during the gradient by a thread
 * (progress.c), between hosts. */

#include "comm/transport/mpi/mpi.h"

#include "base/system/clock.h"
#include "base/system/rank_report.h"
#include "comm/pieces.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/smpi.h"

#ifdef OPEN_MPI
#    include <mpi-ext.h>
#endif

#include <limits.h>
#include <math.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const size_t megabyte = (size_t)1 << 20;

static const tally_option options_table[] = {
    TALLY_OPTION(CHOICE, mpi_options, native, "blocking", "blocking|nonblocking",
                 "the native all-reduce: MPI_Allreduce (blocking) or MPI_Iallreduce"),
    TALLY_OPTION(
        CHOICE, mpi_options, progress, "auto", "auto|poll|thread",
        "progress during the backward pass: poll between layers, or a thread (auto: "
        "between hosts)"),
    TALLY_OPTION(REAL, mpi_options, nap, "100e-6", "[0, 1]",
                 "seconds that the progress thread sleeps between polls"),
    TALLY_OPTION(REAL, mpi_options, start, "300", "[0, inf)",
                 "timeout in seconds for MPI start-up and shutdown; 0: none"),
    TALLY_END,
};

typedef mpi_state seat;

static MPI_Comm comm_of(const tally_comm *c)
{
    const seat *s = c->inner;

    return s->comm;
}

static tally_status message_failed(tally_request *r, int code)
{
    char what[64], who[24] = "any rank";

    r->active = false;
    if (r->peer != TALLY_ANY) snprintf(who, sizeof who, "rank %d", r->peer);
    snprintf(what, sizeof what, "%s %s (tag %d)",
             r->is_receive ? "receiving from" : "sending to", who, r->tag);
    return mpi_failed(code, what);
}

/* ---- requests hold an MPI_Request ---- */

/* Words of tally_request.room after it, for a message in pieces. */
enum { BUFFER = 1, BYTES_DONE = 2 };

_Static_assert(sizeof(MPI_Request) <= sizeof(uint64_t), "a word holds an MPI_Request");

static MPI_Request get(const tally_request *r)
{
    MPI_Request request;

    memcpy(&request, r->room, sizeof request);
    return request;
}

static void put(tally_request *r, MPI_Request request)
{
    memcpy(r->room, &request, sizeof request);
}

/* ---- failed processes ---- */

/* Open MPI 5 survives a broken connection only with its fault tolerance (ULFM) on, and
 * then fails the requests that involve a dead process.  Tally's failure detectors decide
 * who is lost, so such a request stays pending, as under Open MPI 4: a receive that
 * nothing matches takes its place.  Returns whether `code` was such a failure. */
#ifdef OMPI_HAVE_MPI_EXT_FTMPI
#    pragma weak MPIX_Comm_ack_failed /* the wheel also runs on Open MPI 4 */

static bool keep_pending(const tally_comm *c, int code, MPI_Request *request)
{
    enum { UNUSED_TAG = 32767 };

    const seat *s = c->inner;
    int kind = MPI_SUCCESS, count;

    if (code == MPI_SUCCESS || !s->hides_failures || !MPIX_Comm_ack_failed)
        return false;
    MPI_Error_class(code, &kind);
    if (kind != MPIX_ERR_PROC_FAILED && kind != MPIX_ERR_PROC_FAILED_PENDING)
        return false;
    /* Until then each receive from any source fails again. */
    MPIX_Comm_ack_failed(s->comm, c->size, &count);
    if (kind == MPIX_ERR_PROC_FAILED_PENDING) return true;
    if (*request != MPI_REQUEST_NULL) MPI_Request_free(request);
    return MPI_Irecv(NULL, 0, MPI_BYTE, c->rank, UNUSED_TAG, s->comm, request) ==
           MPI_SUCCESS;
}
#else
static bool keep_pending(const tally_comm *c, int code, MPI_Request *request)
{
    (void)c;
    (void)code;
    (void)request;
    return false;
}
#endif

/* ---- messages ---- */

/* n bytes are *count values of *type.  If an int cannot count them, that is one value of a
 * type made for it. */
static int describe_bytes(size_t n, int *count, MPI_Datatype *type)
{
    *count = n <= INT_MAX ? (int)n : 1;
    *type = MPI_BYTE;
    if (n <= INT_MAX) return MPI_SUCCESS;
    MPI_Datatype block;
    int counts[2] = {(int)(n / megabyte), (int)(n % megabyte)};
    MPI_Aint places[2] = {0, (MPI_Aint)(n - n % megabyte)};
    int code = MPI_Type_contiguous((int)megabyte, MPI_BYTE, &block);

    if (code != MPI_SUCCESS) return code;
    MPI_Datatype parts[2] = {block, MPI_BYTE};
    code = MPI_Type_create_struct(2, counts, places, parts, type);
    MPI_Type_free(&block);
    return code == MPI_SUCCESS ? MPI_Type_commit(type) : code;
}

/* Starts the message of r, or its next piece. */
static tally_status post(tally_comm *c, tally_request *r)
{
    const size_t piece = (size_t)r->room[TALLY_REQUEST_PIECE],
                 done = (size_t)r->room[BYTES_DONE];
    const size_t bytes = piece && piece < r->bytes - done ? piece : r->bytes - done;
    const int source = r->peer == TALLY_ANY ? MPI_ANY_SOURCE : r->peer;
    MPI_Request request = MPI_REQUEST_NULL;
    MPI_Datatype type;
    int count, code = describe_bytes(bytes, &count, &type);
    char *p;

    memcpy(&p, &r->room[BUFFER], sizeof p);
    if (done) p += done;
    tally_polling_progress();
    if (code == MPI_SUCCESS)
        code = r->is_receive
                   ? MPI_Irecv(p, count, type, source, r->tag, comm_of(c), &request)
                   : MPI_Isend(p, count, type, r->peer, r->tag, comm_of(c), &request);
    if (type != MPI_BYTE)
        MPI_Type_free(&type); /* MPI keeps it until the message is done */
    put(r, request);
    return code == MPI_SUCCESS ? TALLY_OK : message_failed(r, code);
}

/* r has the peer, the tag and the length. */
static tally_status isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                          tally_request *r)
{
    (void)to, (void)tag, (void)n;
    if (mpi_has_ended()) r->active = false;
    TALLY_TRY(mpi_check_running());
    memcpy(&r->room[BUFFER], &p, sizeof p);
    return post(c, r);
}

static tally_status irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                          tally_request *r)
{
    return isend(c, from, tag, p, most, r);
}

/* Whether what has just completed was a full piece, which is then counted. */
static bool has_next_piece(tally_request *r, int code, MPI_Status *status)
{
    const size_t piece = (size_t)r->room[TALLY_REQUEST_PIECE];
    MPI_Count bytes = (MPI_Count)(r->bytes - r->room[BYTES_DONE]);

    if (!piece || code != MPI_SUCCESS) return false;
    if (r->is_receive) count_bytes(status, &bytes);
    if ((size_t)bytes < piece) return false;
    r->room[BYTES_DONE] += piece;
    return true;
}

/* A test of r has said that it is done, with `code`. */
static tally_status finish(tally_request *r, MPI_Request left, int code,
                           MPI_Status *status, tally_note *note)
{
    MPI_Count bytes = 0;

    put(r, left);
    tally_polling_progress();
    if (code != MPI_SUCCESS) return message_failed(r, code);
    if (!r->is_receive) return TALLY_OK;
    count_bytes(status, &bytes);
    *note = (tally_note){status->MPI_SOURCE, status->MPI_TAG,
                         (size_t)r->room[BYTES_DONE] + (size_t)bytes};
    return TALLY_OK;
}

static tally_status test(tally_comm *c, tally_request *r, bool *done, tally_note *note)
{
    MPI_Request request = get(r);
    MPI_Status status;
    int flag = 0;

    *done = false;
    TALLY_TRY(mpi_check_running());
    int code = MPI_Test(&request, &flag, &status);

    *done = flag || code != MPI_SUCCESS;
    if (keep_pending(c, code, &request)) {
        put(r, request);
        *done = false;
    }
    if (!*done) return TALLY_OK;
    if (has_next_piece(r, code, &status)) {
        *done = false;
        return post(c, r);
    }
    return finish(r, request, code, &status, note);
}

static void rest(const tally_comm *c, double waited)
{
    static const struct timespec nap = {.tv_nsec = 10000};

    if (waited < TALLY_POLL_SHORT) return;
    if (c->node_size == c->size)
        sched_yield();
    else if (waited >= tally_polling_seconds())
        doze(&nap);
}

/* Room to test n requests together: at once for all collectives that are open. */
static tally_status reserve(const tally_comm *c, size_t n)
{
    enum { MIN_CAPACITY = 64 }; /* so that later steps seldom allocate */

    seat *s = c->inner;
    size_t room = n > c->waited_room ? n : c->waited_room;

    if (n > INT_MAX)
        return TALLY_FAIL(UNSUPPORTED, "cannot test %zu requests in one MPI call", n);
    if (n <= s->tested_capacity) return TALLY_OK;
    if (room < MIN_CAPACITY) room = MIN_CAPACITY;
    MPI_Request *more = realloc(s->tested, room * sizeof *more);
    if (!more) return TALLY_FAIL(MEMORY, "no memory to test %zu messages", n);
    s->tested = more;
    s->tested_capacity = room;
    return TALLY_OK;
}

/* Looks once, or waits: *index of the one that is done, or MPI_UNDEFINED; *idle: none
 * is active. */
static int look(const tally_comm *c, size_t n, bool waits, int *index, bool *idle,
                MPI_Status *status)
{
    MPI_Request *tested = ((seat *)c->inner)->tested;
    int flag = true;
    int code = waits ? MPI_Waitany((int)n, tested, index, status)
                     : MPI_Testany((int)n, tested, index, &flag, status);

    *idle = flag && *index == MPI_UNDEFINED;
    return code;
}

/* An MPI looks first, then makes progress: what a look brings in the next one finds. */
static tally_status wait_some(tally_comm *c, tally_request *const *r, size_t n,
                              double deadline, int *which, tally_note *note)
{
    bool waits = SIMULATED && isinf(deadline) && deadline > 0, idle;
    int index = MPI_UNDEFINED;
    seat *s = c->inner;
    MPI_Status status;

    *which = -1;
    s->idle.last_poll = 0; /* the time between two waits does not count */
    TALLY_TRY(mpi_check_running());
    TALLY_TRY(reserve(c, n));
    MPI_Request *tested = s->tested;
    for (size_t i = 0; i < n; i++)
        tested[i] = r[i]->active ? get(r[i]) : MPI_REQUEST_NULL;
    for (bool first = true;; first = false) {
        int code = look(c, n, waits, &index, &idle, &status);

        if (index != MPI_UNDEFINED && keep_pending(c, code, &tested[index])) {
            put(r[index], tested[index]);
            continue;
        }
        if (index != MPI_UNDEFINED && has_next_piece(r[index], code, &status)) {
            TALLY_TRY(post(c, r[index]));
            tested[index] = get(r[index]);
            continue;
        }
        if (index != MPI_UNDEFINED)
            return finish(r[*which = index], tested[index], code, &status, note);
        if (code != MPI_SUCCESS) return mpi_failed(code, "waiting for messages");
        if (idle) return TALLY_OK;
        if (first) continue;
        const double time = MPI_Wtime(), waited = tally_idle_seconds(&s->idle, time);

        if (time >= deadline) return TALLY_OK;
        rest(c, waited);
    }
}

/* The caller is about to free the buffer, so the request must end first: a receive is
 * cancelled, and a send completes.  That fails only if the peer has failed, and only then is
 * a request freed in flight. */
static void abandon(tally_comm *c, tally_request *r)
{
    const double timeout = 2; /* seconds, once per communicator */
    seat *s = c->inner;
    MPI_Request request = get(r);
    int done = 0;

    if (request == MPI_REQUEST_NULL || mpi_has_ended()) return;
    if (r->is_receive) MPI_Cancel(&request);
    const double start = MPI_Wtime();

    while (MPI_Test(&request, &done, MPI_STATUS_IGNORE) == MPI_SUCCESS && !done &&
           !c->ragged && !s->has_failed_peer) {
        const double waited = MPI_Wtime() - start;

        s->has_failed_peer = waited > timeout;
        rest(c, waited);
    }
    if (request != MPI_REQUEST_NULL) MPI_Request_free(&request);
    put(r, MPI_REQUEST_NULL);
}

static void poll(tally_comm *c)
{
    int flag;

    if (mpi_has_ended()) return;
    MPI_Iprobe(MPI_ANY_SOURCE, MPI_ANY_TAG, comm_of(c), &flag, MPI_STATUS_IGNORE);
}

/* Open MPI 4.1 sums faster when it may block than by MPI_Iallreduce, hence the default.
 * While it blocks no stall is reported.  Longer vectors than an int counts go in
 * pieces, all but the last blocking. */
static tally_status isum(tally_comm *c, tally_real *v, size_t n, tally_request *r)
{
    const mpi_options *o = c->options;
    MPI_Datatype type = sizeof(tally_real) == sizeof(float) ? MPI_FLOAT : MPI_DOUBLE;
    MPI_Request request = MPI_REQUEST_NULL;
    MPI_Comm comm = comm_of(c);
    int code = MPI_SUCCESS;

    TALLY_TRY(mpi_check_running());
    for (; n > INT_MAX && code == MPI_SUCCESS; n -= INT_MAX, v += INT_MAX)
        code = MPI_Allreduce(MPI_IN_PLACE, v, INT_MAX, type, MPI_SUM, comm);
    if (code == MPI_SUCCESS && o->native == NATIVE_BLOCKING)
        code = MPI_Allreduce(MPI_IN_PLACE, v, (int)n, type, MPI_SUM, comm);
    else if (code == MPI_SUCCESS)
        code = MPI_Iallreduce(MPI_IN_PLACE, v, (int)n, type, MPI_SUM, comm, &request);
    put(r, request);
    if (code != MPI_SUCCESS) return mpi_failed(code, "the all-reduce");
    return TALLY_OK;
}

/* ---- comms ---- */

/* A host goes by the rank of the first one there. */
static int host_of(const tally_comm *c, int rank)
{
    const seat *s = c->inner;

    return s->hosts[rank];
}

static tally_status split(tally_comm *c, int color, int key, tally_comm **sub)
{
    const seat *parent = c->inner;

    TALLY_TRY(mpi_check_running());
    seat *s = malloc(sizeof *s);

    if (!s) return TALLY_FAIL(MEMORY, "no memory for a comm");
    mpi_state_init(s, c->ops, c->options, parent->hides_failures);
    s->may_outlive_mpi = parent->may_outlive_mpi;
    int code = MPI_Comm_split(parent->comm, color, key, &s->comm);
    tally_status status = code == MPI_SUCCESS
                              ? mpi_state_open(s)
                              : mpi_failed(code, "splitting the communicator");

    if (status)
        mpi_close(&s->outer);
    else
        *sub = &s->outer;
    return status;
}

/* ---- time and the end ---- */

static double now(tally_comm *c)
{
    (void)c;
    return mpi_has_ended() ? tally_monotonic_seconds() : MPI_Wtime();
}

static void spend(tally_comm *c, double seconds)
{
    double whole = floor(seconds);
    struct timespec length = {.tv_sec = (time_t)whole,
                              .tv_nsec = (long)(1e9 * (seconds - whole))};

    (void)c;
    doze(&length);
}

/* A launcher that survives ranks drops the code, and may let the others go on. */
static void abort_all(tally_comm *c, int code)
{
    if (code == TALLY_NETWORK && tally_launcher_survives(getenv))
        tally_rank_report(RANK_EXCLUDED, code);
    if (mpi_has_ended()) _Exit(code);
    MPI_Abort(comm_of(c), code);
}

static tally_status launch(const void *options, tally_body body, void *context)
{
    return mpi_launch(&tally_comm_mpi, options, body, context);
}

static tally_status open_comm(const void *options, const void *from, tally_comm **c)
{
    return mpi_open(&tally_comm_mpi, options, from, c);
}

const tally_comm_ops tally_comm_mpi = {
    .about = {.name = "mpi",
              .brief = "MPI: one rank per process",
              .paper = "",
              .options = options_table,
              .options_size = sizeof(mpi_options)},
    .launch = launch,
    .isend = isend,
    .irecv = irecv,
    .test = test,
    .wait_some = wait_some,
    .abandon = abandon,
    .isum = isum,
    .split = split,
    .share = mpi_share,
    .unshare = mpi_unshare,
    .host_of = host_of,
    .poll = poll,
    .spend = SIMULATED ? spend : NULL,
    .abort = abort_all,
    .now = now,
    .close = mpi_close,
    .open = open_comm,
};
