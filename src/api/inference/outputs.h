/* outputs.h — what the outputs of a trained network mean. */

#ifndef TALLY_API_INFERENCE_OUTPUTS_H
#define TALLY_API_INFERENCE_OUTPUTS_H

#include "tally/run.h"

#include "train/research/task/multitask/targets.h"

typedef enum tally_heads_kind {
    TALLY_HEADS_PLAIN,    /* the classes of the data, or its number */
    TALLY_HEADS_TASKS,    /* trainer multitask: one head for each task */
    TALLY_HEADS_EPISODES, /* trainer meta: classes that each task numbers anew */
} tally_heads_kind;

typedef struct tally_output_heads {
    tally_heads_kind kind;
    size_t count, classes; /* heads, and the outputs of each */
    multitask_encoding questions;
    tally_source source; /* the data as the network was built on it; borrows all */
} tally_output_heads;

/* TALLY_OPTION when runs of `trainer`, a spec, hold no model of their data.  Local. */
tally_status tally_output_heads_check(const char *trainer);

/* h <- the heads of a network that was trained for `task` on data like s.  Local. */
tally_status tally_output_heads_find(tally_output_heads *h, const char *task,
                                     const tally_source *s);

/* Turns the outputs z[0..classes) of one sample into probabilities, according to the loss
 * that the model was trained with.  Returns the class with the largest output. */
size_t tally_probabilities(const char *loss, tally_real *z, size_t classes);

/* Of TALLY_HEADS_TASKS: p[0..classes) <- the probability of each class of the data, from
 * the outputs z of one sample, which are overwritten.  Returns the most probable class. */
size_t tally_output_heads_decode(const tally_output_heads *h, const char *loss,
                                 tally_real *z, size_t classes, tally_real *p);

#endif
