/* augment.h — data augmentation: random transforms of training samples, redrawn in
 * every step. */

#ifndef TALLY_DATA_AUGMENT_AUGMENT_H
#define TALLY_DATA_AUGMENT_AUGMENT_H

#include "tally/source.h"

#include "base/allocation.h"
#include "base/family.h"

/* The random stream of one transform of one sample in one step.  It is the same on any
 * rank and after a resume. */
typedef struct tally_augment_rng {
    uint64_t key, row;
} tally_augment_rng;

/* Number i of the stream, uniform in [0, 1). */
double tally_augment_rng_uniform(const tally_augment_rng *l, uint64_t i);

/* A sample of Beta(a, a), a > 0; uses the numbers from index 2^32 on. */
double tally_augment_rng_beta(const tally_augment_rng *l, double a);

typedef struct tally_augment_ops {
    tally_about about;
    bool needs_images;
    /* Exactly one of these is set.  x: a sample of channels × height × width, or 1 × 1
     * × features; scratch has the same size.  mix blends `other` into x and returns the
     * weight lambda that x and its label keep. */
    void (*transform)(const void *options, const tally_augment_rng *rng,
                      const size_t shape[3], tally_real *x, tally_real *scratch);
    double (*mix)(const void *options, const tally_augment_rng *rng,
                  const size_t shape[3], const tally_real *other, tally_real *x);
} tally_augment_ops;

#define AUGMENT(name) extern const tally_augment_ops tally_augment_##name;
#include "data/augment/list.def"
#undef AUGMENT

extern const tally_family tally_augment_family;

/* ---- the deterministic part of mixing ---- */

/* x <- lambda x + (1 - lambda) other. */
void tally_mixup_blend(double lambda, const tally_real *other, size_t n, tally_real *x);

/* Pastes a rectangle of `other` into x, covering 1 - lambda of the image unless the
 * border clips it.  centre: its row and column.  Returns the fraction of x that
 * remains. */
double tally_cutmix_paste(double lambda, const size_t centre[2], const size_t shape[3],
                          const tally_real *other, tally_real *x);

/* ---- composition ---- */

enum { TALLY_AUGMENTS_MOST = 8 };

/* The candidates for mixing: all training samples, or this rank's partition. */
typedef struct tally_partners {
    /* sampler: borrowed; the run's sampler, which supplies the seed. */
    const tally_sampler *sampler;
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
    size_t shape[3]; /* images keep theirs; other samples are 1 × 1 × features */
    tally_partners partners;
    size_t most;       /* maximum batch size */
    size_t threads;    /* each has `features` values of scratch */
    uint64_t *partner; /* in `memory`, as are the next three */
    tally_real *other, *scratch;
    int32_t *label;
    tally_arena memory;
} tally_augment;

/* *length <- the length of the first member of "crop+flip+mixup:alpha=0.2".  Returns
 * the text after the next +, or NULL. */
const char *tally_augment_next(const char *spec, size_t *length);

/* spec "none": no augmentation.  most: the maximum batch size. */
tally_status tally_augment_open(tally_augment *a, const char *spec,
                                const tally_source *s, tally_partners partners,
                                size_t most);
void tally_augment_close(tally_augment *a);

/* target <- n × classes probabilities or, for regression (one class), the target
 * values. */
void tally_augment_label(const tally_augment *a, size_t n, const int32_t *label,
                         tally_real *target);

/* Augments n freshly fetched training samples.  target: as above; NULL unless
 * a->mixes. */
tally_status tally_augment_samples(tally_augment *a, uint64_t step,
                                   const uint64_t *rows, size_t n, tally_real *x,
                                   const int32_t *label, tally_real *target);

#endif
