/* shards.h — data partitions: training samples that belong to one rank or client. */

#ifndef TALLY_PARALLEL_PARTITION_SHARDS_H
#define TALLY_PARALLEL_PARTITION_SHARDS_H

#include "tally/collective.h"
#include "tally/source.h"

#include "base/family.h"
#include "data/shards.h"

/* The shuffled samples that a partition assigns to ranks. */
typedef struct shards_assignment {
    size_t ranks, rows, classes;
    uint64_t seed;
    const int32_t *label; /* of each sample, in [0, classes) */
    int32_t *owner;       /* output: the rank of each sample */
} shards_assignment;

typedef struct tally_shards_ops {
    tally_about about;
    /* NULL if no samples are assigned.  Runs on rank 0 only. */
    tally_status (*assign)(const void *options, const shards_assignment *a);
} tally_shards_ops;

extern const tally_family tally_shards_family;

/* The options and the declaration of the members that follow the blocks of the data. */
typedef struct shards_blocks {
    double window;
} shards_blocks;

extern const tally_option shards_block_options[];

#define SHARDS_BLOCK_ORDER                                                                 \
    "provides block_order\n"                                                               \
    "rejects task own_objective: only supervised training of --model follows the blocks\n" \
    "rejects sampling: independent batches would read all blocks\n"

#define SHARDS(name) extern const tally_shards_ops tally_shards_##name;
#include "parallel/partition/list.def"
#undef SHARDS

/* Partitions the training samples of s and sets p->shards, which the caller closes; it
 * is NULL if ranks do not own samples.  The validation set is not partitioned.
 *
 *     owners    clients that the ranks simulate (tally_shards_turn); 0: one per rank
 *     s         NULL if there is no data
 *
 * Collective. */
tally_status tally_shards_open(const char *spec, uint64_t owners, tally_comm *c,
                               const tally_source *s, tally_sampler *p);
void tally_shards_close(const tally_shards *shards); /* NULL is fine */

/* Writes folder/shards.csv, with the columns "rank,rows,CLASS,..." (or "client") and
 * one line per owner.  Call it on rank 0. */
tally_status tally_shards_write(const tally_shards *shards, const char *folder);

/* Samples share[0..n) from Dirichlet(alpha, ..., alpha).  `which` selects one of
 * several independent samples. */
void shards_sample_dirichlet(uint64_t seed, uint64_t which, double alpha, size_t n,
                             double *share);

/* Returns the index whose interval contains `at`, when the shares tile [0, 1). */
size_t shards_find(const double *share, size_t n, double at);

/* tally_shards_open for the p->size workers of a parameter server, which need not be all ranks of c.
 * The sampler then gives any rank the samples of the worker that it names. */
tally_status tally_shards_open_for_workers(const char *spec, tally_comm *c,
                                           const tally_source *s, tally_sampler *p);

#endif
