/* sequences.h — the examples of a source whose samples are token sequences of any length.
 *
 * Such a source declares "provides sequences", and its `inner` starts with a
 * tally_sequences.  Its rows are examples, which samplers and batch sizes count.  A model
 * sees one token per row, so features = 1 and classes is the vocabulary size.  Only the
 * data loader reads it: `fetch` fails. */

#ifndef TALLY_DATA_SEQUENCES_H
#define TALLY_DATA_SEQUENCES_H

#include "tally/source.h"

/* Set in a token that the loss counts: one that the model must predict. */
#define TALLY_COUNTED (UINT32_C(1) << 31)

/* Tokens are numbered through all splits, in the order of tally_stored_splits. */
typedef struct tally_sequence_split {
    struct tally_block_store *store; /* data/units/ragged.h */
    const uint64_t *unit_start;      /* tokens of the split before each unit */
    uint64_t first;                  /* tokens before the split */
} tally_sequence_split;

/* Sums over examples. */
typedef struct tally_token_sums {
    double rows, squares; /* of a micro-batch: all tokens but the last */
    double counted;
} tally_token_sums;

typedef struct tally_sequences {
    tally_sequence_split of[3]; /* by tally_split */
    tally_token_sums sums;      /* of a large training set; 0: read examples instead */
    bool are_pairs;
    size_t length;       /* the context length: no example has more tokens */
    size_t longest;      /* tokens of the longest example */
    size_t micro_batch;  /* tokens in a micro-batch; 0: the loader chooses */
    const char *preview; /* one example with its counted tokens marked, or NULL */
} tally_sequences;

/* NULL if the samples of s have a fixed size. */
const tally_sequences *tally_sequences_of(const tally_source *s);

/* The token counts of a large training set; otherwise NULL.  The `inner` of labeled texts
 * starts with them. */
const tally_token_sums *tally_token_sums_of(const tally_source *s);

/* It has at least 2 tokens, and ends with a counted one.  The last token is no input, so it takes
 * count - 1 rows of a micro-batch. */
typedef struct tally_sequence {
    const uint32_t *token;
    size_t count;
    uint64_t first; /* the number of its first token */
} tally_sequence;

/* Both fail as the block store does. */
tally_status tally_sequence_read(const tally_source *s, tally_split split, uint64_t row,
                                 tally_sequence *example);
tally_status tally_sequences_check(const tally_source *s, tally_split split,
                                   const uint64_t *rows, size_t n);

/* The numbers of an example's tokens.  One that cannot be read has 2, none of them counted, and
 * fails the loader that gets it. */
tally_span tally_sequence_at(const tally_source *s, tally_split split, uint64_t row);

/* The split of an example, by its place among all. */
tally_split tally_stored_split_of(const tally_source *s, uint64_t example);

/* The counted tokens of n examples. */
size_t tally_sequences_counted(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n);

#endif
