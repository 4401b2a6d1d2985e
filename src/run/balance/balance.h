/* balance.h — what --balance, --batch-shares and --pipeline-shares add to a run.
 *
 *     stages.c   cuts a pipeline by speed, before the model is built
 *     batch.c    the bounds and the first values of the batch shares
 *     record.c   reads the shares of an earlier run
 *
 * train/common/balance applies and adapts the batch shares. */

#ifndef TALLY_RUN_BALANCE_BALANCE_H
#define TALLY_RUN_BALANCE_BALANCE_H

#include "base/allocation.h"
#include "train/common/balance/batch_shares.h"

#include <jansson.h>

typedef struct run_balance {
    batch_shares shares;  /* samples.workers is 0 where all batches are equal */
    uint64_t micro_batch; /* with batch normalization, this rank's largest; else 0 */
} run_balance;

/* Once the data is open: checks --pipeline-shares, or with --balance sets it.  earlier: how the
 * setup of this rank has ended so far.  Collective. */
tally_status run_balance_stages(tally_run *run, tally_status earlier);

/* Whether the trainer assigns layers to ranks itself, by one pipeline share per rank. */
bool run_trainer_cuts_layers(const tally_run *run);

/* Once the data is open: whether --balance could be added, and would divide the batch.  Local. */
bool run_can_balance(const tally_run *run);

/* The fewest samples that a replica would get. */
uint64_t run_min_share(const tally_run *run);

/* Before the model is built: decides whether the batches are unequal, and refuses options that
 * would have no effect.  Local. */
tally_status run_plan_shares(tally_run *run);

/* Sets up the ranks' shares of the batch, once the learner is open.  Collective. */
tally_status run_open_shares(tally_run *run);

/* Sets the changes of the shares to those of the run folder that --batch-shares names, on the host of
 * rank 0.  Collective. */
tally_status run_read_shares(tally_run *run);

/* Adds the changes that were read to a manifest, before the first step.  False: no memory. */
bool run_store_shares(const batch_shares *s, json_t *manifest);

#endif
