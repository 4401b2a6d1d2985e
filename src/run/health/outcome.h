/* outcome.h — checks at the end of a run that it has trained. */

#ifndef TALLY_RUN_HEALTH_OUTCOME_H
#define TALLY_RUN_HEALTH_OUTCOME_H

#include "tally/run.h"

typedef struct loss_mean {
    double sum, count;
} loss_mean;

typedef struct initial_score {
    double loss, samples; /* samples 0: unknown */
} initial_score;

typedef struct run_outcome {
    uint64_t first_step, first_hash; /* when this process began; of the weights */
    loss_mean initial, recent;       /* of the training loss */
    loss_mean window;                /* of the training loss since window_step */
    uint64_t window_step;
    int64_t bad_lead;   /* its steps with the loss of a collapse, minus the others */
    double best_window; /* the lowest mean of an earlier one */
    double lowest;      /* of the recent loss */
    bool has_collapsed, has_warned;
    /* Steps of checkpoints, for checkpoint/rewind/healthy.c; 0: there is no such checkpoint. */
    uint64_t unjudged_step, advised_step;
    bool has_advised;
    double auc[3];        /* by split, of its last evaluation; NAN: none */
    bool beats_baseline;  /* the final model does, by its loss or its AUC */
    bool needs_threshold; /* and yet its accuracy is that of the most frequent class */
    initial_score before_tuning;
    bool has_bad_loss[3]; /* by split: its last evaluation was not finite */
} run_outcome;

/* Records the initial step and weights, before the first step.  Local. */
void run_outcome_begin(run_outcome *o, const tally_run *run);

/* After each step, with the score of all ranks.  Warns once if training collapses.  Local. */
void run_outcome_step(run_outcome *o, const tally_run *run, const tally_score *score);

/* Whether the recent loss, or that of the step with this score (which may be NULL), is clearly above
 * what the run has reached.  Local. */
bool run_outcome_is_degraded(const run_outcome *o, const tally_run *run,
                             const tally_score *score);

/* Whether the recent loss is that of a collapse, or has not recovered from one.  Local. */
bool run_outcome_ends_collapsed(const run_outcome *o, const tally_run *run);

/* After the final evaluation, with the final weights in run->w.  Returns TALLY_DIVERGED if they have
 * never changed, or if the final loss is not finite.  *changed <- whether there is a newly trained
 * model to judge.  Collective over the holders. */
tally_status run_outcome_check(const run_outcome *o, const tally_run *run,
                               bool *changed);

/* Warns if the losses are those of an untrained model.  Local. */
void run_outcome_compare_losses(const run_outcome *o, const tally_run *run);

/* What to try after a bad result. */
const char *run_outcome_advice(const run_outcome *o, const tally_run *run);

/* Whether some ranks do worse than delay. */
bool run_is_attacked(const tally_run *run);

/* Whether the initial weights are trained ones. */
bool run_fine_tunes(const tally_run *run);

/* With a negligible learning rate, a run is meant to evaluate. */
bool run_is_meant_to_learn(const tally_run *run);

#endif
