/* shards.h — which training rows are a rank's own.  Who made them: parallel/partition/shards.h. */

#ifndef TALLY_DATA_SHARDS_H
#define TALLY_DATA_SHARDS_H

#include <stddef.h>
#include <stdint.h>

/* Whose rows a rank takes that stands for several owners, and at which of its steps. */
typedef struct tally_shards_turn {
    size_t owner;
    uint64_t step;
} tally_shards_turn;

typedef struct tally_shards {
    void *room;      /* owned: where this struct lies */
    size_t ranks;    /* that have rows of their own, or other owners */
    uint64_t *count; /* owned: rows of each */
    uint64_t *mine;  /* owned: those of this rank, numbers of the rows in use */
    /* Owned; where ranks stand for others, NULL else: `mine` has the rows of all, one owner
     * after the other, each from first[owner] on. */
    uint64_t *first;
    tally_shards_turn *turn; /* now: set by whoever knows */
    /* Owned, on rank 0: rows of each rank by class. */
    size_t classes;
    uint64_t *histogram;
} tally_shards;

#endif
