/* adversary.h — who moves samples, a little, to where the model fails.
 *
 * No value moves by more than eps, in units of a pixel from black (0) to white (1) whatever
 * scale the model reads it in; of samples that are no pictures, in the units that the model
 * reads.  Pixels stay pixels. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_ADVERSARIAL_ADVERSARY_H
#define TALLY_TRAIN_RESEARCH_TASK_ADVERSARIAL_ADVERSARY_H

#include "tally/source.h"

#include "base/allocation.h"
#include "base/family.h"

typedef struct tally_adversary tally_adversary;

typedef struct tally_adversary_ops {
    tally_about about;
    /* a->x <- a point near a->clean where the loss is larger, of `count` samples, by as many
     * questions on every rank. */
    tally_status (*move)(tally_adversary *a, size_t count);
} tally_adversary_ops;

#define ADVERSARY(name) extern const tally_adversary_ops tally_adversary_##name;
#include "train/research/task/adversarial/list.def"
#undef ADVERSARY

extern const tally_family tally_adversary_family;

/* What the samples at hand are, and how the loss is asked for. */
typedef struct tally_victim {
    tally_real *x; /* they are moved there */
    size_t count;
    /* rows: their numbers, and the step: what chance is a function of. */
    const uint64_t *rows;
    uint64_t step;
    /* dx <- the gradient of the loss with respect to x, at its current values. */
    tally_status (*ask)(void *context, tally_real *dx);
    void *context;
} tally_victim;

struct tally_adversary {
    const tally_adversary_ops *ops; /* NULL: nobody */
    void *options;                  /* owned */
    tally_arena memory;             /* owns the arrays that follow */
    tally_real *clean, *slope;      /* most × features */
    tally_real *least, *greatest;   /* that each feature can have; NULL: anything */
    size_t most, features;
    double unit;   /* a pixel's way from black to white, as the model reads it */
    uint64_t seed; /* set after open */
    bool scores;   /* it moves the samples that a score is of, too */
    tally_real *x; /* borrowed: of the samples at hand */
    const tally_victim *victim;
};

/* spec "none": nobody.  At most `most` samples of s at a time. */
tally_status tally_adversary_open(tally_adversary *a, const char *spec,
                                  const tally_source *s, size_t most);
void tally_adversary_close(tally_adversary *a);

/* Moves them.  Collective where `ask` is. */
tally_status tally_adversary_move(tally_adversary *a, const tally_victim *victim);

/* ---- for members ---- */

/* x <- x + way sign(slope), or as far as eps and pixels let it; way, eps: in pixels. */
tally_status tally_adversary_climb(tally_adversary *a, size_t count, double way,
                                   double eps);

#endif
