/* admm_layout.h — the parts of pdADMM's recipe that depend on the sizes of the job. */

#ifndef TALLY_PLAN_CORRECTIONS_ADMM_LAYOUT_H
#define TALLY_PLAN_CORRECTIONS_ADMM_LAYOUT_H

#include "plan/recipe/recipe.h"

enum { ADMM_DEFAULT_BITS = 2 };

/* Pointers are borrowed. */
typedef struct admm_layout_job {
    const void *keys; /* of the trainer */
    const char *model;
    size_t samples, features, classes;
    int ranks, hosts;
    bool is_reproducible; /* the default of an elastic run */
} admm_layout_job;

/* For a recipe with facts, whose trainer is pdADMM. */
admm_layout_job plan_admm_job(const recipe *r);

/* Chooses trainer.groups, trainer.quantize and trainer.bits.  Local. */
void admm_choose_layout(recipe *r, const admm_layout_job *job);

/* What other keys would change for a planned run. */
typedef struct admm_alternatives {
    double sample_speedup; /* predicted for groups=1; 0 if the run has one group */
    bool can_quantize;     /* it sends floats between layers */
} admm_alternatives;

admm_alternatives admm_find_alternatives(const admm_layout_job *job);

/* admm.c: raises the penalty of a very wide first layer.  Local. */
void admm_adapt_to_graph(recipe *r, double features);

#endif
