/* local.h — workers that take several gradients between two pushes, and move weights of
 * their own in between. */

#ifndef TALLY_TRAINER_SERVER_LOCAL_H
#define TALLY_TRAINER_SERVER_LOCAL_H

#include "train/server/store/store.h"

/* All vectors: of the layout, and borrowed from the worker. */
typedef struct tally_local {
    const server_job *job;
    tally_real *w;     /* the worker's weights */
    tally_real *start; /* w as the turn began */
    tally_real *extra; /* the member's own, zero at first */
    tally_real *place; /* room for where a gradient is taken */
} tally_local;

struct tally_local_ops {
    /* Gradients of a turn, between two pushes; chosen: the consistency's options. */
    uint64_t (*turn)(const void *chosen);
    /* Optional: whether weights come with the reply that ends turn `turns`, from 1;
     * NULL: always. */
    bool (*pulls)(const void *chosen, uint64_t turns);
    /* Optional: where the next gradient is taken; NULL: at w. */
    tally_status (*place)(tally_local *l, const tally_step *t, const tally_real **at);
    tally_status (*step)(tally_local *l, const tally_step *t, tally_real *g);
    /* g <- what the turn comes to: what is pushed. */
    void (*say)(const tally_local *l, tally_real *g);
    bool own; /* the optimizer runs on the workers, and not on the server */
    bool
        elastic; /* workers continue from their own weights, which `arrive` leaves in `sent` */
};

static inline bool tally_is_elastic(const tally_consistency_ops *c)
{
    return c->local && c->local->elastic;
}

/* Whether reply `number` of a session, from 0, carries weights. */
static inline bool tally_reply_pulls(const server_job *job, uint64_t number)
{
    const tally_local_ops *local = job->consistency->local;

    return number == 0 || !local || !local->pulls ||
           local->pulls(job->consistency_options, number);
}

/* The weight of the updates of the worker on that rank: the size of its shard over the mean size.
 * An adaptive optimizer would cancel a weight on the gradients. */
double tally_local_weight(const server_job *job, int rank);

/* ---- elastic averaging: easgd.c ---- */

/* The options of a member begin with these. */
typedef struct elastic_options {
    uint64_t every;
    double moving;
} elastic_options;

#define ELASTIC_OPTIONS                                                                \
    TALLY_OPTION(COUNT, elastic_options, every, "10", "[1, 1e6]",                      \
                 "local steps between elastic updates"),                               \
        TALLY_OPTION(REAL, elastic_options, moving, "0.9", "(0, 1]",                   \
                     "moving rate of the center, summed over all workers")

uint64_t tally_elastic_turn(const void *chosen);
tally_status tally_elastic_arrive(tally_store *s, tally_client *p);

/* ---- steps of the run's optimizer, and the change of the weights as the push: local.c ---- */

tally_status tally_local_place(tally_local *l, const tally_step *t,
                               const tally_real **at);
tally_status tally_local_step(tally_local *l, const tally_step *t, tally_real *g);
void tally_local_change(const tally_local *l, tally_real *g);

#endif
