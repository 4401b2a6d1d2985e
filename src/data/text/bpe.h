/* bpe.h — byte pair encoding: bytes that often stand together become one token. */

#ifndef TALLY_DATA_TEXT_BPE_H
#define TALLY_DATA_TEXT_BPE_H

#include "data/text/hash_map.h"
#include "data/text/heap.h"

/* Zeroed, it joins nothing. */
typedef struct tally_bpe {
    uint32_t byte[256]; /* the token of each */
    tally_hash_map
        pairs;        /* left << 32 | right, in the order in which they were learned */
    uint32_t *joined; /* owned; the token that pair k becomes */
    size_t capacity;
} tally_bpe;

/* One more pair, which comes after all others.  TALLY_MEMORY. */
tally_status tally_bpe_add(tally_bpe *b, uint32_t left, uint32_t right,
                           uint32_t joined);

/* What pieces of a text are joined in; zeroed, and used again for the next one. */
typedef struct tally_bpe_workspace {
    uint32_t *token, *next, *before; /* owned; room of each */
    size_t count, capacity;          /* token[0..count): what became of the piece */
    tally_heap queue;
} tally_bpe_workspace;

/* The tokens of one piece.  TALLY_FORMAT when it is too long, TALLY_MEMORY. */
tally_status tally_bpe_merge(const tally_bpe *b, const char *piece, size_t n,
                             tally_bpe_workspace *j);
void tally_bpe_workspace_close(tally_bpe_workspace *j);

/* Learns pairs from a text, whose tokens are numbered from 256, until there are `tokens`
 * or no pair is left that stands there twice.  b->byte is set.  TALLY_MEMORY. */
tally_status tally_bpe_learn(tally_bpe *b, const char *text, size_t n, size_t tokens);

void tally_bpe_close(tally_bpe *b);

#endif
