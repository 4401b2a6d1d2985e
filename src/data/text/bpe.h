/* bpe.h — byte pair encoding: frequent byte sequences become single tokens. */

#ifndef TALLY_DATA_TEXT_BPE_H
#define TALLY_DATA_TEXT_BPE_H

#include "data/text/hash_map.h"
#include "data/text/heap.h"

/* A zeroed struct has no merges. */
typedef struct tally_bpe {
    uint32_t byte[256]; /* token of each byte; UINT32_MAX: it has none */
    /* pairs: left << 32 | right, in the order in which they were learned. */
    tally_hash_map pairs;
    uint32_t *joined; /* owned; the token that merge k produces */
    size_t capacity;
} tally_bpe;

/* Appends a merge with the lowest priority.  Returns TALLY_MEMORY. */
tally_status tally_bpe_add(tally_bpe *b, uint32_t left, uint32_t right,
                           uint32_t joined);

/* Scratch space for merging; zero-initialize it and reuse it between pieces. */
typedef struct tally_bpe_workspace {
    uint32_t *token, *next, *before; /* owned; `capacity` entries each */
    size_t count, capacity;          /* token[0..count) is the result */
    tally_heap queue;
} tally_bpe_workspace;

/* Empties j and reserves space for a piece of n tokens, which the caller appends.
 * Returns TALLY_FORMAT if it is too long, or TALLY_MEMORY. */
tally_status tally_bpe_begin(tally_bpe_workspace *j, size_t n);

/* Merges the tokens in j.  Returns TALLY_MEMORY. */
tally_status tally_bpe_merge(const tally_bpe *b, tally_bpe_workspace *j);
void tally_bpe_workspace_close(tally_bpe_workspace *j);

/* Learns merges, numbering new tokens from 256, until there are `tokens` or no pair
 * occurs twice.  b->byte must be set.  Returns TALLY_MEMORY. */
tally_status tally_bpe_learn(tally_bpe *b, const char *text, size_t n, size_t tokens);

void tally_bpe_close(tally_bpe *b);

#endif
