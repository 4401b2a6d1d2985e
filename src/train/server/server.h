/* server.h — the parameter server: its options, and the path of one push.
 *
 *     worker/worker.c      waits for weights and a ticket, which names a batch
 *     worker/gradient.c    computes the gradient, and sends it piece by piece
 *     store/receive.c      decodes the pieces as they arrive
 *     store/push.c         validates the push, and passes it to
 *     consistency/NAME.c   which updates the weights (store/update.c), or keeps it for later
 *     store/replies.c      sends the new weights and the next ticket
 *
 * protocol.h has the messages.  Server 0 assigns the tickets, so a fast worker takes more of
 * them, and those of a lost worker go to the others. */

#ifndef TALLY_TRAIN_SERVER_SERVER_H
#define TALLY_TRAIN_SERVER_SERVER_H

#include "comm/network.h"

#include <math.h>
#include <stdbool.h>
#include <stdint.h>

enum { COMPUTES_AUTO, COMPUTES_YES, COMPUTES_NO };

enum { SERVER_DEFAULT_LEAD = 2 };

/* A program that owns its loop, and leaves the optimizer to the servers.  An update has the mean
 * learning rate of its pushes, and a push without samples only asks for the weights. */
typedef struct server_program {
    double rate; /* of this rank's next push */
    uint64_t
        restored_updates; /* that the optimizer's state on this rank had at the start */
} server_program;

typedef struct tally_server { /* options of the trainer */
    char *servers;            /* a number of ranks that only serve, or "all" */
    double spread;            /* run/auto/hosts.c; NaN if it is not given */
    int computes;             /* whether a single server is also a worker */
    double max_lead;          /* store/fair_share.c; NaN if it is not given */
    double flops, nap;
    uint64_t in_flight; /* worker/overlap.c */
    int near;           /* near.c */
    int damp;           /* staleness.c */
    double power;
    uint64_t after;
    int compensate; /* compensate.c */
    double lambda, keep;
    char *record, *replay;           /* arrivals.c */
    const server_program *program;   /* borrowed, set before training; may be NULL */
    struct device_worker *on_device; /* likewise: for a worker that may use a GPU */
    /* The workers are loops of a program, which may be waiting for each other.  They cannot be
     * drained, so a divergence is an error of the rank that finds it. */
    bool has_program_loops;
} tally_server;

/* Whether a worker takes a second batch.  period: between its pushes with one; limit: the least
 * that computation and the links allow. */
static inline bool tally_server_overlap_pays(double period, double limit)
{
    return period > 1.25 * limit;
}

/* A worker beside a server that computes does at most so many times the mean work of the others.
 * 0 means no limit. */
static inline double server_max_lead(const tally_server *o)
{
    return isnan(o->max_lead) ? SERVER_DEFAULT_LEAD : o->max_lead;
}

/* The first hosts of a network, which take the dedicated servers in turn; 1: the first ranks serve.  A
 * server behind a slow link would delay every worker. */
static inline int server_count_hosts(const tally_network *net)
{
    if (net->ranks == net->nodes) return 1;
    return net->slow.count && net->slow.first > 0 ? net->slow.first : net->nodes;
}

#endif
