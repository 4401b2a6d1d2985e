/* micro_batches.h — divides the batch so that a pipeline fills. */

#ifndef TALLY_PLAN_METHOD_MICRO_BATCHES_H
#define TALLY_PLAN_METHOD_MICRO_BATCHES_H

#include "plan/request/settings.h"

/* Moves a factor of o->batch to o->accumulate, for o->pipeline stages. */
void tally_micro_batches_divide(tally_config *o);

/* Whether a pipeline gets that division: --accumulate was not given along with --pipeline, or after it. */
bool tally_micro_batches_are_open(const settings *s, const tally_config *o);

/* Whether the run's micro-batches come from that division, so that the model may change
 * them. */
bool tally_micro_batches_are_default(const settings *s);

/* How many of the ranks of a stage have a share of the batch. */
uint64_t tally_count_workers(const char *trainer, const char *consistency,
                             uint64_t ranks);

/* ---- resuming ---- */

#define PLANNED_BATCH_KEY "planned_batch"

/* A resumed run keeps its global batch size on other ranks or stages: what the user does not give
 * of --batch-size and --accumulate follows from it. */
typedef struct resumed_batch {
    uint64_t global;           /* 0: nothing is derived */
    uint64_t micro;            /* the largest micro-batch that is known to fit */
    uint64_t stages, replicas; /* as stored */
    uint64_t workers;          /* the replicas that had a share of the batch */
    bool is_requested;         /* by --global-batch-size */
    bool has_idle_ranks;       /* --strategy auto has left them out, and will again */
    /* has_chosen_servers: the strategy chose their number, and no flag overrides it. */
    bool has_chosen_servers;
    bool is_refitted; /* the options may have been fitted to other ranks already */
    bool gives_batch, gives_accumulate;
    bool has_derived_bucket, has_derived_groups; /* which other ranks derive again */
} resumed_batch;

/* Fills in what the description of a run has stored. */
void tally_micro_batches_read(resumed_batch *b, const json_t *description);

/* Whether a global batch size may replace a stored one that so many workers cannot divide. */
bool tally_micro_batches_approximate(uint64_t global, uint64_t stored,
                                     uint64_t workers);

/* Sets o->batch and o->accumulate for so many ranks, and o->global_batch if that was requested.
 * False, and no change, if nothing is derived or no values come close to the global batch size. */
bool tally_micro_batches_fit(const resumed_batch *stored, uint64_t ranks,
                             tally_config *o);

/* The ranks for o if no launcher or option decides them; 0 if nothing is derived. */
uint64_t tally_micro_batches_ranks(const resumed_batch *stored, const tally_config *o);

#endif
