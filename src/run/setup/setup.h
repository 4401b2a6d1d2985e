/* setup.h — the parts of a run, in the order in which run.c opens them.
 *
 * Each part closes what it has opened, also after a failure or if it was never opened. */

#ifndef TALLY_RUN_SETUP_SETUP_H
#define TALLY_RUN_SETUP_SETUP_H

#include "run/checkpoint/saved_schema.h"
#include "run/config/config.h"

/* distribution.c: the trainer, the roles of the ranks, and the attack.  Local. */
tally_status run_open_trainer(tally_run *run);
void run_close_trainer(tally_run *run);

/* objective.c: run->f with everything inside it, and its sampler; the source is open.
 * earlier: the schema of the run that is resumed or gives the initial weights.  Local. */
tally_status run_open_objective(tally_run *run, const tally_saved_schema *earlier);
void run_close_objective(tally_run *run);

/* Instead: the whole network without weights or activations, its sampler, and the steps.  Local. */
tally_status run_describe_objective(tally_run *run, const tally_saved_schema *earlier);

/* Opens only the sampler and its order, to learn who reads what. */
tally_status run_open_sampler_alone(tally_run *run, const tally_saved_schema *earlier);

/* Completes the class weights in block order, where each rank counts its share.  Collective. */
tally_status run_count_classes(tally_run *run);

/* holdout.c: --validate.  The source is stratified before the objective borrows it, and
 * options->validate is counted in the samples of the objective.  Local. */
tally_status run_stratify(tally_run *run, const tally_saved_schema *earlier);
tally_status run_size_holdout(tally_run *run);

/* holdout.c: returns TALLY_MISMATCH.  allowed: the --validate that holds out no trained samples. */
tally_status run_refuse_validation(const tally_run *run, const char *allowed);

/* holdout_choice.c: once the data is open, decides what the run validates on.  Collective, but local in an
 * evaluation. */
tally_status run_choose_holdout(tally_run *run, tally_saved_schema *earlier);

/* holdout.c: once the sampler is open, takes the samples that the initial weights were trained on out of the
 * data's own validation and test sets.  Local. */
tally_status run_omit_trained_samples(tally_run *run);

/* holdout.c: once the sampler is open, refuses --early-stop without a validation set.  Local. */
tally_status run_check_early_stop(const tally_run *run);

/* tuning.c: checks the hash of a pretrained model, and writes it and the adapter's resolved
 * options into run->options; reads --init or the adapter's initial weights.  Local. */
tally_status run_record_base_model(tally_run *run);
tally_status run_read_initial_weights(tally_run *run);

/* tuning.c: the run's model without freezing, as its checkpoints have it.  Local. */
tally_status run_open_unfrozen(const tally_run *run, tally_objective *whole);

/* optimization.c: the step count, the learner with its initial weights, the schedules and
 * the gradient buckets.  Local. */
tally_status run_open_optimization(tally_run *run);
void run_close_optimization(tally_run *run);

/* optimization.c: only the step count and the schedule. */
tally_status run_describe_optimization(tally_run *run);

/* optimization.c: spec <- the optimizer's, with the output layer if it asks: a layout does not tell. */
tally_status run_optimizer_spec(const tally_run *run, char spec[TALLY_SPEC_MOST]);

/* distribution.c: the data partition, the mix, the exchange, and the communicator of the
 * ranks that hold weights.  Collective. */
tally_status run_open_communication(tally_run *run);
void run_close_communication(tally_run *run);

/* Chooses the learner's rank_order, before the trainer opens.  Local. */
tally_status run_order_ranks(tally_run *run);

/* For a program with its own loop, before the first step: replaces the groups.  Collective. */
tally_status run_regroup(tally_run *run, const int *group_of_rank);

/* Before the first step of a run with its own objective: opens the optimizer, the mix and the exchange
 * again, with the options that it has now and the same buckets.  Collective. */
tally_status run_reopen_method(tally_run *run);

/* Opens only run->crew: the ranks that hold weights.  Collective. */
tally_status run_open_holders(tally_run *run);

/* records.c: points run->resume to what describes the run: its folder or, until run_open_records,
 * the checkpoint to which it goes back; NULL if the run starts.  Collective if it resumes. */
tally_status run_find_resumed(tally_run *run);

/* The run folder, the checkpoint to resume from, and the metrics.  Collective. */
tally_status run_open_records(tally_run *run);
tally_status run_check_records(tally_run *run); /* instead: it writes nothing */
void run_close_records(tally_run *run);

/* weighting.c: sets the learner's weighting and balances_tokens, once the shards are open.  Collective. */
tally_status run_choose_weighting(tally_run *run);

#endif
