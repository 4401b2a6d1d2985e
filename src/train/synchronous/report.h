/* report.h — what the ranks tell each other about a step.
 *
 * A summary is reduced over the ranks in every step.  It carries all that they must agree on, so
 * that nothing else needs a message of its own.  The reports of single ranks are gathered only
 * when one of them has values that are not finite. */

#ifndef TALLY_TRAINER_REPORT_H
#define TALLY_TRAINER_REPORT_H

#include "tally/run.h"

/* Flags of a summary, which hold if any rank sets them. */
enum {
    STEP_STOPS = 1,    /* a rank was told to stop */
    STEP_MISMATCH = 2, /* ranks have called different collectives */
    STEP_DIVERGED = 4, /* a loss is not finite */
    STEP_NEW_NON_FINITE =
        8,                /* in a tensor for which that rank has not been named yet */
    STEP_WANTS_TIMES = 16 /* the compute times are gathered beside the next summary */
};

typedef struct step_summary {
    tally_score score;
    double ready;  /* when the last rank had its gradient, by the clock of rank 0 */
    uint64_t lost; /* values that are not finite: census.h */
    uint64_t collectives; /* a hash of those before this step */
    uint64_t flags;
} step_summary;

typedef struct step_report {
    double loss_sum;
    uint32_t bad_tensor; /* 1 + index of the first tensor that is not finite; 0: fine */
    uint32_t bad_weights; /* that tensor is one of the weights, not of the gradient */
    uint32_t bad_loss;
    uint64_t lost, lost_tensors; /* values that are not finite in what it says, and
                                    where: census.h */
} step_report;

/* The tally_merge_function of summaries. */
void step_summary_merge(void *left, const void *right);

/* Fills `mine` from this rank's step: looks for the guilty tensor only when the loss is
 * not finite. */
void step_report_fill(step_report *mine, const tally_layout *layout,
                      const tally_real *w, const tally_real *g,
                      const tally_score *score);

/* Returns TALLY_DIVERGED, agreed by all, if a loss is not finite; the message names rank, step
 * and tensor. */
tally_status step_report_read(const step_report *all, int size, const int *job_ranks,
                              uint64_t step, const tally_layout *layout);

bool tally_all_finite(const tally_real *v, size_t n);

/* 1 + index of the first tensor of v with a value that is not finite; 0: none, or v is NULL. */
uint32_t first_bad_tensor(const tally_layout *layout, const tally_real *v);

#endif
