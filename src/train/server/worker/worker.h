/* worker.h — what the files of a worker share.
 *
 *     worker.c     waits for replies, pushes, until the end
 *     gradient.c   the gradients between a reply and a push
 *     overlap.c    when it takes several batches
 *     serving.c    the server on its rank
 *     workroom.c   room for all that
 *     device_worker.c  its passes on a GPU */

#ifndef TALLY_TRAINER_SERVER_WORKER_H
#define TALLY_TRAINER_SERVER_WORKER_H

#include "base/status.h"
#include "comm/progress_on_demand.h"
#include "train/common/learner/learner.h"
#include "train/server/near.h"
#include "train/server/plugin_message.h"
#include "train/server/store/service.h"
#include "train/server/worker/device_worker.h"
#include "train/server/worker/local.h"

/* A server as a worker sees it. */
typedef struct server {
    tally_span slice;
    bool near; /* it sees our weights and our gradient */
    tally_request told;
    double heard;
} server;

/* A reply of one server, and the push that answers it. */
typedef struct round_trip {
    unsigned char *message; /* owned: the weights; NULL: they arrive in place */
    bool pulled;            /* weights come with the reply */
    tally_reply reply;
    tally_push push;
    tally_request weights, note, pushed;
    tally_request buffers_in, buffers_out; /* with server 0 alone */
} round_trip;

/* The memory of one batch in flight.  What is not a message is the same in all slots. */
typedef struct worker_slot {
    round_trip *with;      /* owned: one per server */
    tally_real *w, *g;     /* the weights, and the gradient there */
    unsigned char **coded; /* owned, and what it points at: the pieces' messages */
    tally_request *sends;  /* owned: one per piece */
    tally_real *buffers_replied, *buffers_pushed; /* owned */
    plugin_message plugin;
} worker_slot;

typedef struct background_serving {
    tally_task task; /* first: its callback gets this address */
    tally_store *store;
    bool is_enabled, owns_thread;
    tally_status status; /* the first failure in the thread */
    tally_error error;
} background_serving;

typedef struct worker {
    const server_job *job;
    tally_learner learner; /* the run's, but for its weights: they are w */
    const tally_near *near;
    tally_store *own;  /* borrowed, as is near: the server on this rank, or NULL */
    tally_arena arena; /* holds all that is owned here */
    int servers;
    server *server;     /* owned: one per server */
    tally_span *pieces; /* owned: of all slices, in the order they leave */
    int *to;            /* owned: beside it, which server */
    size_t piece_count, next;
    tally_coding coding;
    device_worker *on_device; /* borrowed; may be NULL */
    tally_real *memory;       /* owned: what pushes left out; NULL: not kept */
    tally_real *
        known; /* owned: the weights as compressed replies left them, before local steps; NULL: slot->w */
    tally_request **
        list; /* owned: what it waits for: an interrupt, the servers, its own server's */
    worker_slot
        *slots; /* owned: `capacity`, of which the first `in_flight` are a ring */
    worker_slot *slot; /* of the batch at hand */
    int capacity, in_flight;
    uint64_t expected;      /* replies whose receives were posted */
    const tally_reply *end; /* server 0's last, once it is there */
    /* Its buffers between gradients, when a server on this rank may use those of the
     * objective: in a slot. */
    const tally_real *buffers;
    double last_waits[2];    /* seconds, for replies */
    transport_poller poller; /* for the batches in flight */
    tally_request none;      /* never active */
    uint64_t *rows;          /* owned */
    background_serving serving;
    double
        reporting; /* seconds of the current push in which its server reported steps */
    tally_step t;
    const tally_local_ops *steps; /* NULL: a push is one gradient */
    tally_local local;
    tally_turn turn; /* at hand */
    uint64_t step;   /* its first batch, if the server deals parts */
    int part;
    uint64_t clock, taken; /* pushes and gradients so far */
    double work; /* declared seconds of the gradient, for simulated comms; else 0 */
    double computing, starved, waiting;
    bool straggles; /* an attack only delays it, and it has a server to keep going */
} worker;

/* What a worker waits for of each server, in its list: KINDS for each slot, and then
 * OTHERS. */
enum { NOTE, WEIGHTS, BUFFERS, KINDS };

enum { TOLD, OTHERS };

static inline int tally_worker_watched_per_server(const worker *w)
{
    return KINDS * w->capacity + OTHERS;
}

/* Works until told that all is done.  own: the server on this rank, or NULL. */
tally_status tally_work(const server_job *job, const tally_near *near,
                        tally_store *own);

tally_status tally_worker_open(worker *w);

/* Abandons the messages that are under way. */
void tally_worker_close(worker *w);

/* Computes the gradients of the ticket at hand, and sends each piece as soon as it is
 * known. */
tally_status tally_worker_compute(worker *w, tally_score *score);

/* How many batches it is to hold after the gradient that it has just computed. */
int tally_worker_choose_in_flight(const worker *w);

/* ---- serving.c ---- */

tally_status tally_worker_open_serving(worker *w);
void tally_worker_close_serving(worker *w);

/* Serves.  The second also reports steps or takes an interrupt, which use the objective. */
tally_status tally_worker_poll(worker *w);
tally_status tally_worker_between_gradients(worker *w);

/* Between these two, the progress thread serves.  The second returns its failure, or `status`. */
tally_status tally_worker_begin_serving(worker *w);
tally_status tally_worker_end_serving(worker *w, tally_status status);

/* Sleeps between two gradients; charges simulated computation within one. */
tally_status tally_worker_nap(worker *w, double seconds);
tally_status tally_worker_spend(worker *w, double seconds);

#endif
