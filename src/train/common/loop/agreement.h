/* agreement.h — all ranks agree on the status of a step before any of them applies it. */

#ifndef TALLY_TRAIN_COMMON_LOOP_AGREEMENT_H
#define TALLY_TRAIN_COMMON_LOOP_AGREEMENT_H

#include "comm/collective/butterfly/merge.h"
#include "comm/collective/records/fold.h"
#include "train/synchronous/census.h"
#include "train/synchronous/straggler.h"

typedef struct step_agreement {
    /* Set before open; borrowed. */
    tally_comm *comm;
    const tally_layout *layout;
    const tally_exchange *exchange; /* named where its compressor may have overflowed */
    const tally_attack *attack; /* named as the cause of a divergence; may be NULL */
    const tally_observer *observer; /* is warned of values that are not finite */
    uint64_t check_every;           /* steps between checks for those; 0: never */
    bool has_stages;                /* of a pipeline */

    uint64_t step; /* completed steps */
    uint64_t lost; /* values that were not finite, over all ranks and steps */
    tally_merge summaries;
    tally_record_fold times;
    step_summary summary; /* of this rank in the current step */
    step_report mine;     /* likewise */
    bool times_are_due;   /* in the next agreement */
    bool gathers_times;   /* in the current one */
    compute_time time;    /* of this rank; the caller sets it if gathers_times */
    census census;
    const tally_real *w; /* of this step */
} step_agreement;

/* Collective. */
tally_status step_agreement_open(step_agreement *a, tally_arena *memory);
void step_agreement_close(step_agreement *a);

/* The step after `step` completed ones begins; call this before its first collective.
 * wants_times: asks all ranks for their compute times in the next agreement. */
void step_agreement_begin(step_agreement *a, uint64_t step, bool wants_times);

/* Counts the values of g[s] that are not finite, while they are still in the cache. */
void step_agreement_check(step_agreement *a, tally_span s, const tally_real *g);

/* Sends this rank's summary.  w and g are read only if the loss is not finite.  stop: asks
 * all ranks to stop after this step.  Collective. */
tally_status step_agreement_start(step_agreement *a, const tally_score *score,
                                  const tally_real *w, const tally_real *g, bool stop);

/* Waits for all summaries.  Returns, on all ranks, TALLY_DIVERGED if a loss is not finite
 * (the score is set all the same), or TALLY_MISMATCH if ranks have called different
 * collectives.  Collective. */
tally_status step_agreement_wait(step_agreement *a, step_summary *verdict);

/* After the wait, on rank 0: the compute times of all ranks, if this step has them; else NULL. */
const compute_time *step_agreement_times(const step_agreement *a);

/* text <- a hint for a divergence message if the exchange's compressor has a limited range,
 * where a lower learning rate does not help; else "". */
void step_overflow_hint(const tally_exchange *x, char *text, size_t size);

#endif
