/* server.h — the parameter server: options, messages, and what its files share.
 *
 *     worker m                                  server s, one slice of w
 *     wait for weights and a ticket     <----   weights, version, ticket
 *     g <- gradient at them
 *     push g, piece by piece, and a note ---->  arrive: w moved by g, kept, or dropped
 *                                               may m start?  then reply, else later
 *
 * A ticket names a batch of rows: (step, part).  Server 0 deals the tickets, so rows
 * are not bound to workers: who is fast takes more, and what a lost worker held is
 * dealt again.
 *
 * A worker may hold several tickets, so that it computes while its pushes and their
 * replies travel: worker/overlap.c. */

#ifndef TALLY_TRAINER_SERVER_SERVER_H
#define TALLY_TRAINER_SERVER_SERVER_H

#include "base/allocation.h"
#include "train/server/arrivals.h"
#include "train/server/coding.h"
#include "train/server/job.h"
#include "train/server/near.h"
#include "train/server/stats.h"
#include "train/server/tickets.h"
#include "train/step_reporter.h"
#include "train/trainer.h"

typedef struct tally_server { /* options of the trainer */
    char *servers;            /* a number of ranks that only serve, or "all" */
    double flops, nap;
    uint64_t in_flight; /* worker/overlap.c */
    int near;           /* near.c */
    int damp;           /* staleness.c */
    double power;
    uint64_t after;
    int compensate; /* compensate.c */
    double lambda, keep;
    char *record, *replay; /* arrivals.c */
} tally_server;

enum { /* numbers of the channels exchange and control */
       TAG_PIECE,
       TAG_PUSH,
       TAG_WEIGHTS,
       TAG_REPLY,
       TAG_MEMORY,
       TAG_BUFFERS_PUSHED, /* two tags: a rank may be both ends */
       TAG_BUFFERS_REPLIED,
       TAG_BEAT = 100,
       TAG_STEP,
       TAG_LOSS,
       TAG_TO_ITSELF = 200 /* added to a number of the exchange channel */
};

/* The bytes of the exchange channel are reported as sent.  What a rank that is both
 * server and worker passes to itself therefore goes by the control channel. */
static inline int tally_server_tag(const server_job *job, int peer, int number)
{
    if (number >= TAG_BEAT) return TALLY_TAG(TALLY_CONTROL, number);
    if (peer != job->comm->rank) return TALLY_TAG(TALLY_EXCHANGE, number);
    return TALLY_TAG(TALLY_CONTROL, TAG_TO_ITSELF + number);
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

/* Signs of life while others may wait for some. */
enum { BEATS_PER_PATIENCE = 4 };

/* Gradients refused in a row, for each worker, by which a run has diverged. */
enum { REFUSALS_MOST = 8 };

/* Follows the pieces of a push. */
typedef struct tally_push {
    uint64_t layout;    /* its hash: both sides speak of the same slice */
    uint64_t clock;     /* pushes of this worker before */
    uint64_t ticket;    /* the rows */
    uint64_t version;   /* of the weights that the gradient was taken at */
    uint32_t in_flight; /* batches that the worker wants to hold from here on */
    tally_score score;
    double computing, starved, waiting; /* seconds so far */
} tally_push;

typedef struct tally_reply {
    uint64_t version, ticket;
    uint32_t end;   /* no weights follow: there is nothing left to do */
    uint32_t whole; /* the weights as they are, whatever the codec; then, perhaps, what
                       the worker remembered */
    uint32_t remember; /* say with the next push, or now that all ends, what pushes left
                          out */
    uint32_t lost;     /* ranks that are gone */
} tally_reply;

/* Cuts the vector into slices of nearly the same length that start on multiples of 64,
 * and where a tensor starts if one does within a twentieth of a slice. */
void tally_slices(const tally_layout *layout, int servers, tally_span *slices);

/* What of a plan falls into a slice, last first: how a gradient leaves its worker.
 * pieces: room for plan_count entries; returns how many there are. */
size_t tally_slice_pieces(const tally_span *plan, size_t plan_count, tally_span slice,
                          tally_span *pieces);

/* ---- a server ---- */

typedef struct tally_store tally_store;
typedef struct tally_client tally_client;
typedef struct tally_local_ops tally_local_ops;

/* What a worker waits for.  `arrive` has a whole push of p, in p->inbox, whose ticket is
 * not settled, and applies or keeps it; `may_start` says whether p may take the next
 * ticket. */
typedef struct tally_consistency_ops {
    tally_about about;
    /* Optional: options that make it another member. */
    const struct tally_consistency_ops *(*becomes)(const void *chosen);
    /* Optional: checks its options, before any data is read. */
    tally_status (*check)(const void *chosen, int workers, const char *aggregate);
    const tally_trainer_ops *trainer; /* optional: this one takes over, and the rest of
                                         this table is not read */
    const tally_local_ops *local;     /* workers take several gradients a push: local.h;
                                     NULL: one */
    bool overlaps_by_default;         /* between hosts: worker/overlap.c */
    /* How many gradients of a step become one update; NULL: each is one of its own. */
    int (*need)(const tally_store *s);
    tally_status (*arrive)(tally_store *s, tally_client *p);
    bool (*may_start)(const tally_store *s, const tally_client *p); /* NULL: always */
    /* Optional: p's push was rejected; and s->inner, which is closed after a failure too. */
    tally_status (*rejected)(tally_store *s, tally_client *p);
    tally_status (*open)(tally_store *s);
    void (*close)(tally_store *s);
} tally_consistency_ops;

#define CONSISTENCY(name) extern const tally_consistency_ops tally_consistency_##name;
#include "train/server/consistency/list.def"
#undef CONSISTENCY

const tally_consistency_ops *tally_consistency_of(const tally_run *run);

typedef enum tally_presence {
    WORKING, /* it has weights and at least one ticket */
    PARKED,  /* it waits for a reply */
    LOST,    /* it was silent for too long */
    GONE     /* it was told that all is done */
} tally_presence;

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

/* A worker as a server sees it. */
struct tally_client {
    int rank; /* of the comm */
    tally_presence presence;
    uint64_t clock;    /* pushes of it that were taken in; more once it came back */
    uint64_t received; /* pushes of it that were taken in */
    uint64_t taken;    /* the same, or what server 0 had when it was lost */
    uint64_t last[IN_FLIGHT_MAX]; /* tickets of the last pushes, by their number */
    uint64_t ticket;  /* what it was dealt last; on other servers than 0, pushed last */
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
    tally_request note, beat_in, beat_out;
    double heard; /* when it spoke last */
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

enum { SCORES_KEPT = 256 };

struct tally_store {
    /* Set before open; borrowed. */
    const server_job *job;
    const tally_near *near;
    tally_comm *group;  /* of the servers */
    tally_state *state; /* in checkpoints: see tally_recall_open */
    tally_result *result;
    step_reporter reporter;

    tally_arena arena; /* holds all that is owned here, by clients and by the wire */
    const tally_consistency_ops *consistency;
    void *inner;        /* the consistency model's own */
    int servers, index; /* this one serves slice `index` */
    tally_span *slices; /* owned: of all servers */
    tally_span slice;
    tally_span *pieces; /* owned: of the slice, in the order they come */
    size_t *piece_at;   /* owned: beside it, where its message is in `coded` */
    size_t piece_count;
    tally_coding coding;
    tally_real *live; /* owned: the weights, at their places; only the slice counts */
    tally_real *room; /* owned: as long */
    uint64_t version; /* updates of the slice so far */
    uint64_t first_version; /* when this process began */
    /* Owned: the model's buffers, then room for those of parts and clients; NULL when
     * there are none, and on other servers than 0. */
    tally_real *buffers, *part_buffers;
    bool *part_has_buffers; /* owned */
    tally_tickets tickets;
    tally_arrivals arrivals;
    tally_client *clients; /* owned: one per worker */
    int count;
    /* Gradients of the present step, by part; gathering alone. */
    tally_real **part;  /* owned: count of them, of the slice */
    bool *has;          /* owned */
    int have, rejected; /* parts that are there; those of them that count as zero */
    tally_score scores[SCORES_KEPT]; /* of steps not yet reported, by step */
    tally_score *part_score;         /* owned: by part */
    tally_tale *tale;                /* borrowed: of result */
    uint64_t in_vain;                /* pushes refused in a row */
    const char *fault;   /* of the last push that was refused; NULL: none was */
    double idle, beaten; /* beaten: the last heartbeat */
    bool stopping, reporting;
    bool changed; /* since the last answer: workers that wait may be free to start */
    struct tally_wire *wire; /* owned: serve.c's */
};

double tally_store_now(const tally_store *s);
void tally_store_warn(const tally_store *s, const char *sentence);

/* Whether this is server 0, which deals tickets and reports steps. */
bool tally_store_coordinates(const tally_store *s);
bool tally_store_all_settled(const tally_store *s);
bool tally_store_anyone_works(const tally_store *s);

/* Whether --early-stop has ended the run before its last ticket. */
bool tally_store_ended_early(const tally_store *s);

/* The step whose tickets are dealt now, from 0. */
uint64_t tally_store_step(const tally_store *s);

/* Updates of the slice in this process. */
static inline uint64_t tally_store_updates(const tally_store *s)
{
    return s->version - s->first_version;
}

/* The lowest clock among workers that are not lost. */
uint64_t tally_store_slowest(const tally_store *s);

/* w <- w moved by p's gradient alone. */
tally_status tally_store_apply(tally_store *s, tally_client *p);

/* Keeps p's gradient as that of its part of the present step.
 * Once the parts that the consistency needs are there, adds them in the order of
 * the parts, times all parts / those needed, and applies the sum: the step is done. */
tally_status tally_store_gather(tally_store *s, tally_client *p);
tally_status tally_store_gather_nothing(tally_store *s, tally_client *p); /* a zero */

/* Whether p has something to do in a step whose gradients are gathered: its own part,
 * or that of a worker that is lost. */
bool tally_store_has_part(const tally_store *s, const tally_client *p);

/* Updates the weights by g, of the slice, at the current learning rate. */
tally_status tally_store_update(tally_store *s, tally_real *g);

/* Counts p's push as accepted: its samples, loss and staleness. */
void tally_store_count(tally_store *s, tally_client *p);

/* Passes p's push to the consistency model, or counts it as come too late. */
tally_status tally_store_arrive(tally_store *s, tally_client *p);

tally_status tally_store_open(tally_store *s);
void tally_store_close(tally_store *s);

/* Deals p a ticket.  False: there is none for it now.  Of gathered gradients every
 * server knows who gets which; else server 0 deals, and the others have no say. */
bool tally_store_deal(tally_store *s, tally_client *p);

/* What the rate of a gradient of staleness tau is multiplied by. */
double tally_staleness_factor(const tally_server *o, uint64_t tau);

/* p->inbox <- what p's gradient would be at the weights as they are now.  `adapts`: it
 * needs a mean square of each weight, the last slot of s->state. */
bool tally_compensate_adapts(const tally_server *o);
void tally_compensate(tally_store *s, tally_client *p);

/* Opens the trainer's state: what codecs remember, and what compensate=adaptive does. */
tally_status tally_recall_open(const server_job *job, tally_state *state);

/* Workers that are not lost. */
int tally_store_present(const tally_store *s);

/* p was silent for too long; p speaks again. */
void tally_store_lose(tally_store *s, tally_client *p);
void tally_store_welcome(tally_store *s, tally_client *p);

/* ---- the model's buffers: buffers.c ---- */

tally_status tally_store_open_buffers(tally_store *s);

/* Takes in those of a push that counts: alone; or as a part of a step, whose parts are
 * averaged when it is done. */
void tally_store_move_buffers(tally_store *s, tally_client *p);
void tally_store_gather_buffers(tally_store *s, const tally_client *p, size_t part);
void tally_store_average_buffers(tally_store *s);

/* ---- its messages: serve.c ---- */

/* Sends the first replies; serves until all is done, and returns TALLY_STOPPED after a
 * signal; ends with the learner's weights as they are now, on all holders; lets go of all messages. */
tally_status tally_store_start(tally_store *s);
tally_status tally_store_serve(tally_store *s);
tally_status tally_store_finish(tally_store *s);
void tally_store_hang_up(tally_store *s);

/* For a rank that works too: what the server waits for, written to list; what to do
 * when entry `which` of those is done; and what is due by the clock.  `steps`: whether
 * steps may be reported now, which takes the objective.  poll takes all that has come
 * in, without waiting. */
size_t tally_store_watch(tally_store *s, tally_request **list);
size_t tally_store_watch_most(const tally_store *s);
tally_status tally_store_take(tally_store *s, size_t which, const tally_note *what);
tally_status tally_store_tick(tally_store *s, bool steps);
tally_status tally_store_poll(tally_store *s);

/* The learner's weights, the buffers and the optimizer's state on all servers, as they are
 * now: snapshot.c.  Collective over the servers. */
tally_status tally_store_snapshot(tally_store *s);

/* ---- tale.c ---- */

/* What came of it, into s->result, and told.  Collective over the holders. */
tally_status tally_store_sum_up(tally_store *s, double seconds);

/* ---- a worker: worker.c ---- */

/* Works until told that all is done.  own: the server on this rank, or NULL. */
tally_status tally_work(const server_job *job, const tally_near *near,
                        tally_store *own);

#endif
