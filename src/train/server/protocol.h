/* protocol.h — the states of workers and servers, and the messages between them.
 *
 *     worker                                  server, with one slice of the weights
 *     waits for all slices            <----   its slice, then a tally_reply
 *     the pieces, then a tally_push   ---->   replies when the worker may continue
 *
 * Server 0 deals the tickets, and leads the other servers by a step_note for each step and a
 * loss_note for each lost worker.  The watchdogs exchange heartbeats (comm/monitor/watch.h).
 *
 * Every run ends in the same way (store/steps.c and ending.c).  Server 0 goes through these states:
 *
 *     RUNNING    until all tickets are settled, a report ends the run, or some rank asks to stop
 *                for a signal or a divergence.  Other ranks ask by tally_reply.stop, and then
 *                tally_push.stop.
 *     DRAINING   deals no tickets, and takes the pushes under way.  Once no worker is WORKING,
 *                it sends each WAITING one a reply with `end`.
 *     CLOSING    reports the remaining steps.  If the run is incomplete, NOTE_STOP follows: the
 *                servers agree whether it has diverged, and save it only if not.
 *     CLOSED     sends NOTE_CLOSE, and `end` to the LOST workers, for which nobody waits.
 *
 * The other servers drain on the same events or on NOTE_STOP, and then answer every push at once.
 * They close on NOTE_CLOSE.  The final evaluation may still fail, so the workers get the status of
 * the run only after it (run/training/team.c). */

#ifndef TALLY_TRAIN_SERVER_PROTOCOL_H
#define TALLY_TRAIN_SERVER_PROTOCOL_H

#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "comm/transport/sim/sim.h"
#include "train/server/job.h"
#include "train/server/tickets.h"

typedef enum server_state { RUNNING, DRAINING, CLOSING, CLOSED } server_state;

/* Of a worker, as a server sees it. */
typedef enum worker_presence {
    WORKING, /* it has weights and at least one ticket */
    WAITING, /* for a reply */
    LOST,    /* it was silent for too long; it may rejoin until CLOSING */
    ENDED    /* it was sent `end` */
} worker_presence;

enum { /* numbers of the channels exchange and control */
       TAG_PIECE,
       TAG_PUSH,
       TAG_WEIGHTS,
       TAG_REPLY,
       TAG_MEMORY,
       TAG_BUFFERS_PUSHED, /* two tags: a rank may be both ends */
       TAG_BUFFERS_REPLIED,
       TAG_STEP = SERVER_CONTROL_TAG,
       TAG_LOSS,
       TAG_PLUGIN,
       TAG_BARRIER,
       TAG_TO_ITSELF /* added to a number of the exchange channel */
};

static_assert(TAG_TO_ITSELF + TAG_BUFFERS_REPLIED <= SERVER_CONTROL_LAST_TAG,
              "too few tags");

/* The bytes of the exchange channel are reported as sent.  What a rank that is both
 * server and worker passes to itself therefore goes by the control channel. */
static inline int tally_server_tag(const server_job *job, int peer, int number)
{
    if (number >= TAG_STEP) return number;
    if (peer != job->comm->rank) return TALLY_TAG(TALLY_EXCHANGE, number);
    return TAG_TO_ITSELF + number;
}

static inline tally_status tally_server_send(const server_job *job, int to, int number,
                                             const void *p, size_t bytes,
                                             tally_request *r)
{
    return tally_isend(job->comm, to, tally_server_tag(job, to, number), p, bytes, r);
}

static inline tally_status tally_server_receive(const server_job *job, int from,
                                                int number, void *p, size_t most,
                                                tally_request *r)
{
    return tally_irecv(job->comm, from, tally_server_tag(job, from, number), p, most,
                       r);
}

enum { IN_FLIGHT_MAX = 8 };

/* The most batches that a worker may hold.  peer: for a server the worker's rank, and for
 * the worker 0. */
static inline int tally_server_capacity(const server_job *job, int peer)
{
    const bool is_local =
        job->servers == 1 && tally_comm_link(job->comm, peer) == TALLY_NEAR;

    return job->overlaps_on_demand && is_local ? 1 : job->in_flight;
}

/* Whether a reply names the batch of its ticket. */
bool tally_server_deals_parts(const server_job *job);

/* Whether MPI may still use the memory of abandoned messages: it cannot cancel those of a lost rank. */
static inline bool tally_server_keeps_memory(const tally_comm *c)
{
    return c->ragged && !c->ops->spend;
}

/* Seconds after which a rank that waits checks the others' heartbeats. */
static inline double tally_server_check_interval(const server_job *job)
{
    return job->patience / 4;
}

/* tally_wait_some, which also returns when such a check is due. */
static inline tally_status tally_server_wait(const server_job *job,
                                             tally_request *const *r, size_t n,
                                             double deadline, int *which,
                                             tally_note *note)
{
    return sim_wait_or_check(job->comm, r, n, tally_server_check_interval(job),
                             deadline, which, note);
}

/* Whether a rank whose last message came at time `heard` counts as lost. */
static inline bool tally_server_is_silent(const server_job *job, int rank, double heard)
{
    return tally_watch_silence(job->comm, rank, tally_now(job->comm) - heard) >=
           job->patience;
}

/* Pushes rejected in a row, per worker, by which a run has diverged; and at its end. */
enum { MAX_REJECTED = 8, MAX_REJECTED_AT_END = 2 };

/* Follows the pieces of a push. */
typedef struct tally_push {
    uint64_t layout;    /* its hash: both sides speak of the same slice */
    double rate;        /* the learning rate, if a server_program gives it */
    uint64_t ticket;    /* the rows */
    uint64_t version;   /* of the weights that the gradient was taken at */
    uint16_t in_flight; /* batches that the worker wants to hold from here on */
    uint16_t stop;      /* the worker or one of its servers asks to stop */
    uint32_t batches;   /* tickets from `ticket` on */
    tally_score score;
    double computing, starved, waiting; /* seconds so far */
} tally_push;

typedef struct tally_reply {
    uint64_t version, ticket;
    uint32_t batches; /* tickets from `ticket` on */
    uint32_t step;    /* in block order, the batch of the first ticket: store/parts.c */
    uint16_t part;
    uint16_t lost; /* ranks that are gone */
    uint8_t end;   /* no weights follow: there is nothing left to do */
    uint8_t whole; /* the weights as they are, whatever the codec; then, perhaps, what
                      the worker remembered */
    uint8_t remember; /* say with the next push, or now that all ends, what pushes left
                         out */
    uint8_t stop;     /* this server asks to stop: pass it on to server 0 */
} tally_reply;

enum { NOTE_STEP, NOTE_STOP, NOTE_CLOSE };

typedef struct step_note {
    uint64_t step;
    uint64_t pushes; /* that server 0 had taken by then: the others wait for as many */
    double rate;
    tally_score score;
    uint32_t kind;
    uint16_t
        lost; /* workers; before they end, the others wait for as many loss_notes */
    uint16_t remember; /* the workers were asked for their state with `end` */
} step_note;

/* A worker is lost, or back. */
typedef struct loss_note {
    uint64_t taken;                 /* pushes of it that server 0 had */
    tally_turn last[IN_FLIGHT_MAX]; /* as in tally_client */
    uint64_t clock;                 /* of it, at server 0 */
    int32_t worker;
    uint32_t back;
} loss_note;

static inline tally_turn tally_push_turn(const tally_push *push)
{
    return (tally_turn){push->ticket, push->batches};
}

static inline tally_turn tally_reply_turn(const tally_reply *reply)
{
    return (tally_turn){reply->ticket, reply->batches};
}

/* Cuts the vector into slices of nearly the same length that start on multiples of 64,
 * and where a tensor starts if one does within a twentieth of a slice. */
void tally_slices(const tally_layout *layout, int servers, tally_span *slices);

/* What of a plan falls into a slice, last first: how a gradient leaves its worker.
 * pieces: room for plan_count entries; returns how many there are. */
size_t tally_slice_pieces(const tally_span *plan, size_t plan_count, tally_span slice,
                          tally_span *pieces);

#endif
