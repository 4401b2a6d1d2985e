/* augment.h — training samples changed by chance, other ways in every step. */

#ifndef TALLY_DATA_AUGMENT_AUGMENT_H
#define TALLY_DATA_AUGMENT_AUGMENT_H

#include "tally/source.h"

/* The chance of one change to one sample in one step: on any rank, and after a run went
 * on, the same. */
typedef struct tally_augment_rng {
    uint64_t key, row;
} tally_augment_rng;

/* Number i of it, uniform in [0, 1). */
double tally_augment_rng_uniform(const tally_augment_rng *l, uint64_t i);

/* From Beta(a, a), a > 0; takes the numbers from 2^32 on. */
double tally_augment_rng_beta(const tally_augment_rng *l, double a);

typedef struct tally_augment_ops {
    tally_about about;
    bool takes_pictures;
    /* One of these.  x: a sample of channels × height × width, or 1 × 1 × features.
     * change: room has as many values.  mix: the sample `other` gets a part of x; returns
     * the share that x keeps, which its label then counts. */
    void (*transform)(const void *options, const tally_augment_rng *rng,
                      const size_t shape[3], tally_real *x, tally_real *scratch);
    double (*mix)(const void *options, const tally_augment_rng *rng,
                  const size_t shape[3], const tally_real *other, tally_real *x);
} tally_augment_ops;

#define AUGMENT(name) extern const tally_augment_ops tally_augment_##name;
#include "data/augment/list.def"
#undef AUGMENT

extern const tally_family tally_augment_family;

/* ---- what mixes samples, once chance has spoken ---- */

/* x <- share x + (1 - share) other. */
void tally_mixup_blend(double lambda, const tally_real *other, size_t n, tally_real *x);

/* Pastes a rectangle of `other` into x, 1 - share of the picture unless its border cuts
 * some off; centre: row and column of its middle.  Returns the share that x keeps. */
double tally_cutmix_paste(double lambda, const size_t centre[2], const size_t shape[3],
                          const tally_real *other, tally_real *x);

/* ---- several at once ---- */

enum { TALLY_AUGMENTS_MOST = 8 };

/* The rows that a sample may be mixed with: all training rows, or where ranks have rows of
 * their own those of this one. */
typedef struct tally_partners {
    const tally_sampler *sampler; /* of the run, whose seed counts; borrowed */
    int rank;
} tally_partners;

typedef struct tally_augment {
    struct {
        const tally_augment_ops *ops;
        void *options; /* owned */
    } at[TALLY_AUGMENTS_MOST];

    size_t count;
    bool mixes;
    const tally_source *source; /* borrowed */
    tally_partners partners;
    size_t most;       /* rows at a time */
    uint64_t *partner; /* owned, as are the next three */
    tally_real *other, *scratch;
    int32_t *label;
} tally_augment;

/* *length <- that of the first member of "crop+flip+mixup:alpha=0.2"; returns what comes
 * behind the next +, or NULL. */
const char *tally_augment_next(const char *spec, size_t *length);

/* spec "none": nothing changes.  At most `most` rows at a time. */
tally_status tally_augment_open(tally_augment *a, const char *spec,
                                const tally_source *s, tally_partners partners,
                                size_t most);
void tally_augment_close(tally_augment *a);

/* target <- n × classes: the probability of each class, or the label's number where there
 * is one class. */
void tally_augment_label(const tally_augment *a, size_t n, const int32_t *label,
                         tally_real *target);

/* Changes n training samples, just fetched; target: as above, NULL unless a->mixes. */
tally_status tally_augment_samples(tally_augment *a, uint64_t step,
                                   const uint64_t *rows, size_t n, tally_real *x,
                                   const int32_t *label, tally_real *target);

#endif
