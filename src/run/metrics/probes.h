/* probes.h — runs the loss-landscape probes of a run when they are due. */

#ifndef TALLY_RUN_METRICS_PROBES_H
#define TALLY_RUN_METRICS_PROBES_H

#include "tally/probe.h"
#include "tally/run.h"

enum { TALLY_PROBES_MOST = 16 };

/* What run->probes points to. */
typedef struct tally_probes {
    struct {
        const tally_probe_ops *ops;
        void *options;  /* owned */
        uint64_t *rows; /* owned: its samples; NULL before the first use */
        size_t count;
    } at[TALLY_PROBES_MOST];

    size_t count;
    tally_state state; /* running loss for probes that need it; checkpointed */
} tally_probes;

/* Opens the probes of run->options->probe into run->probes, which stays NULL without
 * any.  Fails if the model lacks something that a probe needs.  Local; call it after
 * the weights are initialised. */
tally_status tally_probes_open(tally_run *run);
void tally_probes_close(tally_run *run);

/* Call after a step with the score of all ranks.  Runs the probes that are due and
 * writes their results to the run's metrics and folder.  Collective. */
tally_status tally_probes_step(tally_run *run, const tally_score *score, double rate);

/* The point at which a probe measures. */
typedef struct tally_probe_point {
    const tally_real *w;
    double rate, batch; /* batch is global; NAN without an optimizer */
} tally_probe_point;

/* Runs probe i.  The caller frees finding->cells, also after a failure.  Collective. */
tally_status tally_probes_measure(tally_run *run, size_t i, tally_probe_point at,
                                  tally_finding *finding);

#endif
