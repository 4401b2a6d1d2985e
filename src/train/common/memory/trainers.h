/* trainers.h — what each trainer allocates beside the learner and the network. */

#ifndef TALLY_TRAIN_COMMON_MEMORY_TRAINERS_H
#define TALLY_TRAIN_COMMON_MEMORY_TRAINERS_H

#include "tally/run.h"

/* Pointers are borrowed. */
typedef struct trainer_memory_job {
    const tally_config *options;
    const tally_objective *net; /* need only be described */
    uint64_t samples;           /* of the training set */
    int ranks;
    bool shares_memory; /* all ranks can map one window */
} trainer_memory_job;

/* The memory of the rank that needs most, in bytes. */
typedef struct trainer_memory {
    double gradients, activations, buffers;
    double surplus; /* what each other rank on its host adds less, on average */
    /* What it copies for a checkpoint, beside the optimizer's state; 0: it makes no copy. */
    double save_copy;
} trainer_memory;

/* Whether the trainer of a spec trains --model on --data in a way that is known here. */
bool trainer_memory_is_known(const char *spec);

/* Returns TALLY_MEMORY or TALLY_OPTION.  Local. */
tally_status trainer_memory_plan(const trainer_memory_job *job, trainer_memory *m);

/* The same for one trainer, given its parsed options. */
typedef tally_status trainer_memory_function(const trainer_memory_job *job,
                                             const void *options, trainer_memory *m);

trainer_memory_function admm_memory_plan, layerwise_memory_plan, server_memory_plan;

#endif
