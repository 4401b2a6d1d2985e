/* probes.h — what a run measures of the loss around its weights, and when. */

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
        uint64_t *rows; /* owned: those it looks at; NULL before the first time */
        size_t count;
    } at[TALLY_PROBES_MOST];

    size_t count;
    tally_state
        state; /* of steps so far, where a probe follows them; checkpoints have it */
} tally_probes;

/* run->probes <- what run->options->probe names, or NULL.  Says so when the model lacks what
 * one asks for.  Local, once weights are drawn. */
tally_status tally_probes_open(tally_run *run);
void tally_probes_close(tally_run *run);

/* After a step, with the score of all ranks: those that are due measure, and what they find
 * is in the run's metrics and folder.  Nothing without probes.  Collective. */
tally_status tally_probes_step(tally_run *run, const tally_score *score, double rate);

/* Where a probe looks, beside the options of the run. */
typedef struct tally_probe_point {
    const tally_real *w;
    double rate, batch; /* of all ranks together; NAN: no rule steps */
} tally_probe_point;

/* finding <- what probe i finds; free its cells, also after a failure.  Collective. */
tally_status tally_probes_measure(tally_run *run, size_t i, tally_probe_point at,
                                  tally_finding *finding);

#endif
