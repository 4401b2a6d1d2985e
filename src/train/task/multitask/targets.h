/* targets.h — derives several binary targets from one class label. */

#ifndef TALLY_TRAIN_TASK_MULTITASK_TARGETS_H
#define TALLY_TRAIN_TASK_MULTITASK_TARGETS_H

#include "tally/source.h"

typedef enum multitask_questions {
    MULTITASK_BITS, /* each digit of the class's number, in binary */
    MULTITASK_EACH  /* is it this class? */
} multitask_questions;

typedef struct multitask_answers {
    const tally_source *of; /* borrowed */
    multitask_questions what;
    tally_source samples; /* those of `of`, with one label per task */
} multitask_answers;

/* The answer of a class to question k: 0 or 1. */
int32_t multitask_answer(multitask_questions what, int32_t class, size_t k);

/* Data with several labels per sample is used as it is, with one task per label.  a
 * must not move.  Local. */
tally_status multitask_answers_open(multitask_answers *a, const tally_source *of,
                                    multitask_questions what);

#endif
