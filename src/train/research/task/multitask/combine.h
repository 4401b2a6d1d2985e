/* combine.h — one direction from the gradients of several tasks. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_MULTITASK_COMBINE_H
#define TALLY_TRAIN_RESEARCH_TASK_MULTITASK_COMBINE_H

#include "tally/layout.h"

#include <stddef.h>
#include <stdint.h>

enum { MULTITASK_MOST = 32 };

/* What is known of the tasks of a step, the same on all ranks. */
typedef struct multitask_step {
    size_t count;
    const double *given;   /* how much each counts, from the options */
    const double *learned; /* log variances, which are weights of the run */
    /* product: count × count: <g[i], g[k]> over the trunk; gradnorm: over its last layer. */
    const double *product;
    uint64_t seed, number; /* of the run, and of the step */
    /* gradnorm */
    const double *loss; /* the mean of each task */
    bool has_samples;
    double alpha, rate;
    tally_real *state; /* it updates this; zeros at first, then the task weights lead */
} multitask_step;

/* factor[i] <- so that the trunk moves along sum of factor[i] g[i]. */
typedef void multitask_combine(const multitask_step *s, double *factor);

multitask_combine multitask_weighted, multitask_uncertainty, multitask_pcgrad,
    multitask_mgda, multitask_gradnorm;

/* The length of gradnorm's state for so many tasks. */
size_t multitask_gradnorm_state(size_t count);

#endif
