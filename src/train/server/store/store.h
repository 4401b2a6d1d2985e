/* store.h — the state of a server, and the operations of consistency models on it. */

#ifndef TALLY_TRAIN_SERVER_STORE_H
#define TALLY_TRAIN_SERVER_STORE_H

#include "base/allocation.h"
#include "train/common/async_stats.h"
#include "train/common/step_reporter.h"
#include "train/server/arrivals.h"
#include "train/server/coding.h"
#include "train/server/near.h"
#include "train/server/server.h"
#include "train/server/store/client.h"
#include "train/server/tickets.h"

enum { SCORES_KEPT = 256 };

struct tally_store {
    /* Set before open; borrowed. */
    const server_job *job;
    const tally_near *near;
    tally_comm *group;  /* of the servers */
    tally_state *state; /* in checkpoints: see resume.c */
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
    double rate_sum; /* of a server_program: over the pushes since the last update */
    uint64_t rate_count;
    /* Owned: the model's buffers, then room for those of parts and clients; NULL when
     * there are none, and on other servers than 0. */
    tally_real *buffers, *part_buffers;
    bool *part_has_buffers; /* owned */
    tally_tickets tickets;
    tally_reply *returned; /* owned: the assignments of tickets that were given back */
    size_t returned_count;
    ticket_set unapplied; /* settled while the weights had this version: */
    uint64_t unapplied_version;
    bool restored; /* tickets and version are those of a checkpoint */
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
    const char *fault; /* of the last push that was refused; NULL: none was */
    double idle;
    double listens_since; /* the end of the last long report */
    server_state phase;
    bool stop_requested;  /* by another rank */
    bool is_interrupted;  /* it drains although tickets are left */
    bool awaits_state;    /* that the workers were asked for with `end` */
    char divergence[256]; /* its message; "": this server has found none */
    bool reporting;
    tally_status failure; /* to serve during a report, with its error */
    tally_error error;
    bool has_named_max_lead;
    bool changed; /* since the last answer: workers that wait may be free to start */
    struct tally_wire *wire; /* owned: serve.c's */
};

/* Whether all workers have the same `inbox`. */
bool tally_store_shares_inbox(const tally_consistency_ops *c, const char *codec);

double tally_store_now(const tally_store *s);
void tally_server_tell(const tally_observer *o, void (*callback)(void *, const char *),
                       const char *format, ...) TALLY_PRINTF(3, 4);
#define tally_store_warn(s, ...)                                                       \
    tally_server_tell((s)->job->observer, (s)->job->observer->warned, __VA_ARGS__)

/* Returns s->failure, with its message. */
tally_status tally_store_failure(const tally_store *s);

/* Whether this is server 0, which deals tickets and reports steps. */
bool tally_store_coordinates(const tally_store *s);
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

/* Updates that the optimizer's state has had. */
static inline uint64_t tally_store_optimizer_steps(const tally_store *s)
{
    const server_program *program = s->job->options->program;
    /* If a step waits for its gradients, the version is the step of the run. */
    const uint64_t skipped =
        s->consistency->need ? s->job->learner->optimizer_start : 0;

    return s->version - skipped + (program ? program->restored_updates : 0);
}

/* The lowest clock among workers that are not lost. */
uint64_t tally_store_slowest(const tally_store *s);

/* Workers that are not lost. */
int tally_store_present(const tally_store *s);

/* This server's slice of a vector of resume.c; from s->arena if the run is not saved. */
tally_real *tally_store_saved_slice(tally_store *s, const char *name);

/* Whether p's messages leave this rank. */
static inline bool tally_store_is_remote(const tally_store *s, const tally_client *p)
{
    return p->rank != s->job->comm->rank;
}

/* ---- update.c ---- */

/* Divides a score among the steps from `first` on that are done, or else adds it to that step. */
void tally_store_add_score(tally_store *s, uint64_t first, const tally_score *score);

/* w <- w moved by p's gradient alone. */
tally_status tally_store_apply(tally_store *s, tally_client *p);

/* Updates the weights by g, of the slice, at the current learning rate.
 * before: NULL, or gets the old weights.  The second also advances the version. */
tally_status tally_store_optimize(tally_store *s, tally_real *g, tally_real *before);
tally_status tally_store_update(tally_store *s, tally_real *g);

/* Counts p's push as accepted: its samples, loss and staleness. */
void tally_store_count(tally_store *s, tally_client *p);

/* What the rate of a gradient of staleness tau is multiplied by. */
double tally_staleness_factor(const tally_server *o, uint64_t tau);

/* p->inbox <- what p's gradient would be at the weights as they are now.  `adapts`: it
 * needs a mean square of each weight, the last slot of s->state. */
bool tally_compensate_adapts(const tally_server *o);
void tally_compensate(tally_store *s, tally_client *p);

/* ---- gather.c ---- */

/* Keeps p's gradient as that of its part of the present step.
 * Once the parts that the consistency needs are there, adds them in the order of
 * the parts, times all parts / those needed, and applies the sum: the step is done. */
tally_status tally_store_gather(tally_store *s, tally_client *p);
tally_status tally_store_gather_nothing(tally_store *s, tally_client *p); /* a zero */

/* Whether p has something to do in a step whose gradients are gathered: its own part,
 * or that of a worker that is lost. */
bool tally_store_has_part(const tally_store *s, const tally_client *p);

/* Assigns to others the parts of lost workers that the step needs. */
void tally_store_cover_for_lost(tally_store *s);

/* Whether another push has already covered the batch of p's. */
bool tally_store_is_late(const tally_store *s, const tally_client *p);

#endif
