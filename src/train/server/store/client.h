/* client.h — a server's record of one worker. */

#ifndef TALLY_TRAIN_SERVER_CLIENT_H
#define TALLY_TRAIN_SERVER_CLIENT_H

#include "train/server/consistency/consistency.h"
#include "train/server/plugin_message.h"
#include "train/server/protocol.h"

/* The messages of a reply. */
enum { SEND_WEIGHTS, SEND_NOTE, SEND_BUFFERS, SENDS };

/* A reply, from when it is sent until the push that answers it is taken in. */
typedef struct tally_assignment {
    tally_reply reply;
    /* The weights as the worker knows them, of the slice: owned unless it is near, in
     * memory that it shares with us then. */
    tally_real *sent;
    uint64_t holds;           /* version of the weights in `sent` */
    unsigned char *message;   /* owned: the reply through the codec; NULL: not coded */
    tally_real *buffers_sent; /* owned */
    tally_request sends[SENDS];
} tally_assignment;

typedef struct worker_work {
    double batches, seconds;
} worker_work;

/* A worker as a server sees it. */
struct tally_client {
    int rank; /* of the comm */
    worker_presence presence;
    uint64_t clock;    /* pushes of it that were taken in; more once it came back */
    uint64_t received; /* pushes of it that were taken in */
    uint64_t taken;    /* the same, or what server 0 had when it was lost */
    tally_turn last[IN_FLIGHT_MAX]; /* tickets of the last pushes, by their number */
    tally_turn turn; /* what it was dealt last; on other servers than 0, pushed last */
    uint64_t turn_length; /* of its next turn; a consistency model may change it */
    uint64_t saved_turn_length; /* that of the checkpoint; 0: unknown */
    uint64_t batches;           /* that it has computed in the whole run */
    uint64_t assigned_batches;  /* in this session; more once it came back */
    uint64_t part_step;         /* the next batch of its part of the data: parts.c */
    uint32_t dealt_step;        /* the batch of `turn` */
    uint16_t dealt_part;
    uint64_t dealt;   /* steps of which it was dealt its own part; gathering alone */
    uint64_t version; /* of the weights it was sent last */
    uint64_t replies; /* that it was sent in this session */
    /* Owned: `capacity` of them.  The first `in_flight` are a ring, of which `pending`
     * from `oldest` on wait for their pushes. */
    tally_assignment *assignments;
    tally_assignment *newest;
    int capacity, in_flight, oldest, pending;
    tally_real *inbox; /* its gradient, of the slice: owned or shared, as `sent` is */
    bool near;
    bool knows;           /* it was sent weights in this session */
    unsigned char *coded; /* owned: its push through the codec; NULL: not coded */
    tally_push push;
    tally_request *pieces; /* owned: one per piece */
    size_t piece_count;    /* that its push has: none when near */
    size_t arrived;        /* of those so far */
    bool finite, complete; /* of those pieces */
    bool garbled;          /* one of them is nothing that the codec writes */
    tally_real *left;      /* owned: what its pushes left out, of the slice; NULL: not
                              asked for */
    tally_request left_in;
    bool left_due, left_good;   /* it is on its way; it is that after its last push */
    bool ready;                 /* a whole push waits for its turn in a replay */
    tally_real *buffers_pushed; /* in the store's `buffers` */
    tally_request buffers_in;
    bool buffers_due;   /* those of its push are on their way */
    bool keeps_buffers; /* replies leave it its own */
    plugin_message plugin;
    uint64_t plugin_pushes; /* after which its plug-in had that state */
    tally_request note;
    double heard;       /* when it spoke last */
    double max_quiet;   /* seconds that it has worked without a message */
    worker_work credit; /* what it may still compute under fair_share.c */
    worker_work last_push;
    double limited_seconds;       /* that it was idle only for lack of credit */
    double pushed, push_interval; /* the time of its last push; seconds between two */
    tally_worker_tale *tale;
};

/* The k-th of those that wait for their pushes: 0 is what the next push answers, and
 * p->pending what the next reply takes. */
static inline tally_assignment *tally_client_assignment(const tally_client *p, int k)
{
    return &p->assignments[(p->oldest + k) % p->in_flight];
}

/* The clock of the gradient that the next reply is for. */
static inline uint64_t tally_client_next_clock(const tally_client *p)
{
    return p->clock + (uint64_t)p->pending;
}

#endif
