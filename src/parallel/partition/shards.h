/* shards.h — training rows that stay with one rank, as data of many owners does. */

#ifndef TALLY_PARALLEL_PARTITION_SHARDS_H
#define TALLY_PARALLEL_PARTITION_SHARDS_H

#include "tally/collective.h"
#include "tally/source.h"

#include "data/shards.h"

/* Rows in a random order, to be given to ranks. */
typedef struct shards_assignment {
    size_t ranks, rows, classes;
    uint64_t seed;
    const int32_t *label; /* of the row at each place, in [0, classes) */
    int32_t *owner;       /* of it: to be written */
} shards_assignment;

typedef struct tally_shards_ops {
    tally_about about;
    /* NULL: no rank has rows of its own.  Local, on rank 0 alone. */
    tally_status (*deal)(const void *options, const shards_assignment *d);
} tally_shards_ops;

extern const tally_family tally_shards_family;

#define SHARDS(name) extern const tally_shards_ops tally_shards_##name;
#include "parallel/partition/list.def"
#undef SHARDS

/* Deals the rows in use of s and sets p->shards, which the caller closes; NULL where no
 * rank has rows of its own.  What is held out for validation stays with all.
 *
 * owners   that ranks stand for, see tally_shards_turn; 0: each rank is one
 * s        NULL without data
 *
 * Collective. */
tally_status tally_shards_open(const char *spec, uint64_t owners, tally_comm *c,
                               const tally_source *s, tally_sampler *p);
void tally_shards_close(const tally_shards *shards); /* NULL is fine */

/* Writes folder/shards.csv: "rank,rows,CLASS,...", or client, and a line for each.  On rank 0. */
tally_status tally_shards_write(const tally_shards *shards, const char *folder);

/* share[0..n) <- a draw of shares that add up to 1: equal ones for a large alpha, one
 * rank's alone for a small one.  which: of several draws. */
void shards_sample_dirichlet(uint64_t seed, uint64_t which, double alpha, size_t n,
                             double *share);

/* The rank that has place `at` of [0, 1) when ranks lie there by their shares. */
size_t shards_find(const double *share, size_t n, double at);

#endif
