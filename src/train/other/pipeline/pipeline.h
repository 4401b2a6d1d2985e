/* pipeline.h — pipeline parallelism: one stage of a network as an objective.
 *
 *     rank = stage × replicas + replica
 *
 * The ranks of one replica compute a gradient together, each that of its own weights.  To
 * everything above, a stage is a model of its own that its replicas train data-parallel:
 * loops, exchanges, mixes and optimizers get `replica_comm` and the stage's layout. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_PIPELINE_H
#define TALLY_TRAIN_OTHER_PIPELINE_PIPELINE_H

#include "model/graphs.h"
#include "train/other/pipeline/link.h"
#include "train/other/pipeline/schedule.h"
#include "train/other/pipeline/tied.h"

/* What the ranks of a stage have done, as their mean. */
typedef struct stage_totals {
    double compute, idle;              /* seconds */
    double bytes_sent;                 /* to other stages */
    uint64_t weights_hash, model_hash; /* the latter with the buffers */
} stage_totals;

typedef struct pipeline {
    /* Set before open. */
    tally_objective *net; /* borrowed: opened for this stage */
    pipeline_schedule schedule;
    size_t stage;
    int replica, replicas;
    double flops; /* per second; read by simulated comms only */

    /* Its gradient and value are collective over stage_comm, with the same samples on each
     * rank.  Only the last stage adds to the score. */
    tally_objective f;
    tally_comm *stage_comm;    /* owned: the ranks of this replica; rank = stage */
    tally_comm *replica_comm;  /* owned: the ranks of this stage; rank = replica */
    const tally_layout *model; /* borrowed: the weights of all stages */
    /* Owned: the same tensors, with their spans in this stage's vector; empty for others. */
    tally_layout own;
    size_t first_tensor;  /* of those, the first of this stage */
    double idle;          /* seconds that gradients have waited for other stages */
    stage_totals *totals; /* owned: of each stage, once training has ended */

    /* Private. */
    tally_arena arena; /* the buffers of this stage, of its links and tied tensors */
    net_graphs *graphs;
    tally_loader *loader;
    pipeline_link previous, next;
    pipeline_tied tied;
    tally_real *saved_samples, *saved_buffers; /* for each micro-batch in flight */
    tally_comm *threaded; /* the comm whose progress thread this has started, or NULL */
} pipeline;

/* compression: a codec's spec.  p must be closed after a failure, too.  Local. */
tally_status pipeline_open(pipeline *p, const char *compression, uint64_t seed);

/* Splits the ranks of c.  Collective. */
tally_status pipeline_connect(pipeline *p, tally_comm *c);

/* Stops reporting to the watchdog and the trace of c, which are about to be closed. */
void pipeline_unwatch(pipeline *p);
void pipeline_close(pipeline *p);

/* Turns the ledger of this stage's exchange into one with a row for each tensor of the
 * model, and then one for what each stage has sent to the others.  Local. */
tally_status pipeline_extend_ledger(const pipeline *p, tally_ledger *ledger);

/* ---- passes.c ---- */

tally_status pipeline_gradient(tally_objective *f, const tally_real *w, tally_samples s,
                               tally_real *g, tally_listener l, tally_score *score);

/* quantity: NET_LOSS or NET_UPDATING_LOSS.  Activations are sent uncompressed. */
tally_status pipeline_forward(pipeline *p, net_quantity quantity, const tally_real *w,
                              tally_samples s, tally_score *score);

#endif
