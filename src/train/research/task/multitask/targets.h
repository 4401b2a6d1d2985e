/* targets.h — derives several binary targets from one class label. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_MULTITASK_TARGETS_H
#define TALLY_TRAIN_RESEARCH_TASK_MULTITASK_TARGETS_H

#include "tally/source.h"

typedef enum multitask_encoding {
    MULTITASK_BITS, /* each digit of the class's number, in binary */
    MULTITASK_EACH  /* is it this class? */
} multitask_encoding;

typedef struct multitask_targets {
    const tally_source *of; /* borrowed */
    multitask_encoding what;
    tally_source samples; /* those of `of`, with one label per task */
} multitask_targets;

/* The answer of a class to question k: 0 or 1. */
int32_t multitask_target(multitask_encoding what, int32_t class, size_t k);

/* Data with several labels per sample is used as it is, with one task per label.  a
 * must not move.  Local. */
tally_status multitask_targets_open(multitask_targets *a, const tally_source *of,
                                    multitask_encoding what);

#endif
