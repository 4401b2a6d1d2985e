/* source.h — where samples come from, and which of them a rank looks at. */

#ifndef TALLY_SOURCE_H
#define TALLY_SOURCE_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef enum tally_split {
    TALLY_TRAIN,
    TALLY_VALIDATE, /* rows that the source brings, or else rows of the training set
                       that a seeded permutation holds out */
    TALLY_TEST
} tally_split;

typedef struct tally_source tally_source;

typedef struct tally_source_ops {
    tally_about about;
    /* Fills features, classes, count and inner.  Every rank reads its own copy. */
    tally_status (*open)(tally_source *s);
    /* Copies rows[0..n) of a set: x is n × features, row-major, scaled; label has n
     * entries in [0, classes).  Rows of TALLY_VALIDATE are asked for only of a source
     * with validate_count above 0.  Safe from several threads at once. */
    tally_status (*fetch)(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x,
                          int32_t *label);
    void (*close)(tally_source *s);
    /* Optional, both or none: rows that the ranks of a machine hold once.  lend tells in
     * a text, which its caller frees, where another process finds those of an open
     * source that `lends`; NULL: nowhere.  borrow opens a source from that text: its
     * schema, hash and note are there. */
    char *(*lend)(const tally_source *s);
    tally_status (*borrow)(tally_source *s, const char *loan);
} tally_source_ops;

/* With one class a number is predicted: a label counts such parts of its deviation over
 * the training rows, from their mean. */
#define TALLY_TARGET_UNIT 0x1p-18

struct tally_source {
    const tally_source_ops *ops;
    void *options; /* owned */
    size_t features, classes;
    /* Channels, height and width of an image; otherwise 0.  {0, 0, features}: a sample is a text
     * for a classifier, as token ids that are padded with -1. */
    size_t shape[3];
    size_t train_count, test_count; /* rows on disk */
    size_t validate_count; /* rows of its own; 0: validation is taken from train */
    uint64_t hash;         /* of the data: two ranks with other data differ */
    char note[1024];       /* what a person should know of it; "": nothing */
    void *inner;
    char *schema; /* what columns and classes mean, as JSON; owned; NULL: nobody asks */
    bool unlabelled; /* nobody asks for labels: rows may have any, or none */
    bool lends;      /* rows are to lie where other processes can read them */
    /* Of each row, such as one at each place of a text; 0 is 1.  fetch writes a row's next
     * to each other, and the rows one after another. */
    size_t labels;
    bool overlaps; /* training rows share samples: to hold some out would not keep them
                      from being learned */
    /* Of a text: bytes that a label of each split stands for, on average; 0: no text. */
    double label_bytes[3];
};

TALLY_API tally_status tally_register_source(const tally_source_ops *ops);

/* spec: "digits", "mnist1k", "idx:dir=D".  Returns TALLY_OPTION, TALLY_FILE,
 * TALLY_FORMAT or TALLY_MEMORY.  Local. */
TALLY_API tally_status tally_source_open(tally_source *s, const char *spec);
TALLY_API void tally_source_close(tally_source *s);

/* The ranks of a step, for a model that sums over them, as synchronised batch norm does. */
typedef struct tally_peers {
    /* v[0..n) <- its sum over ranks, the same bits on each.  Collective. */
    tally_status (*sum)(void *context, double *v, size_t n);
    void *context;
    /* The same of a long vector, in fewer bytes and its own precision. */
    tally_status (*add)(void *context, tally_real *v, size_t n);
    bool local_batch_norm; /* batch normalization does not use these sums */
} tally_peers;

/* Some samples of one split, by row, and what each counts in the sum that is minimised.
 */
typedef struct tally_samples {
    tally_split split; /* TALLY_VALIDATE: rows of the source's own, or training rows */
    const uint64_t *rows; /* count of them; NULL: the objective has no data */
    size_t count;         /* may be 0 */
    double weight; /* 1 / global batch: gradients of all ranks add up to the mean */
    uint64_t step; /* for randomness inside the model, such as dropout */
    const tally_peers *peers; /* NULL: nothing is summed over ranks */
    size_t most; /* with peers: the most rows that any rank has in this call */
} tally_samples;

/* Which rows a step takes: a keyed permutation of (seed, epoch) over the training rows
 * that are not held out.  No state and no communication: any rank can tell any row. */
typedef struct tally_sampler {
    uint64_t seed;
    uint64_t train_count, validate_count; /* after the split */
    uint64_t held_out; /* of the training rows: validate_count, or 0 when the source
                          brings its own */
    uint64_t test_count;
    uint64_t batch; /* per rank */
    int size;       /* ranks */
    uint64_t apart; /* the seed by which rows are held out; open makes it `seed` */
    const struct tally_shards *shards; /* borrowed: ranks have rows of their own; NULL:
                                          each step is dealt anew */
    /* Set after open, the same on all ranks. */
    bool anew;  /* a step draws from all rows, none twice, whatever came before it */
    bool owned; /* a rank draws only from its own share of the rows */
    uint64_t joined; /* steps of one epoch that are taken as one; 0 is 1 */
} tally_sampler;

/* Steps in an epoch: ceil(train / (batch * size)); the last one may be smaller. */
TALLY_API uint64_t tally_sampler_steps(const tally_sampler *p);

/* Samples of all ranks together in step `step` (0-based, over all epochs). */
TALLY_API uint64_t tally_sampler_global(const tally_sampler *p, uint64_t step);

/* Those of `rank` alone; none has more than rank 0. */
TALLY_API uint64_t tally_sampler_count(const tally_sampler *p, uint64_t step, int rank);

/* The rows of `rank` in that step: at most p->batch for each step that is joined, written
 * to rows; returns how many.
 * The samples of a step are dealt to the ranks in blocks that differ by at most one,
 * and do not depend on the number of ranks when batch * size is the same. */
TALLY_API size_t tally_sampler_train(const tally_sampler *p, uint64_t step, int rank,
                                     uint64_t *rows);

/* Block `part` of `parts` of [0, total): blocks differ by at most one, larger first. */
TALLY_API tally_span tally_shard(uint64_t total, int part, int parts);

#ifdef __cplusplus
}
#endif
#endif
