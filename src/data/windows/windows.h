/* windows.h — samples that are windows of a stream of tokens.
 *
 *     sample i    tokens [i stride, i stride + length)     labels: their successors
 *
 * A row of the block store is a sample.  Blocks overlap, so that each sample lies in one. */

#ifndef TALLY_DATA_WINDOWS_WINDOWS_H
#define TALLY_DATA_WINDOWS_WINDOWS_H

#include "data/text/tokens.h"
#include "data/units/input.h"

/* The summary of a unit, or the sum of those. */
typedef struct tally_window_counts {
    uint64_t tokens, samples, hash;
    uint64_t labels, label_bytes;
    uint64_t largest; /* token */
    uint64_t bytes;   /* of text */
} tally_window_counts;

/* Adds the counts of the tokens that follow, and continues the hash. */
void tally_window_counts_add(tally_window_counts *c, const tally_window_counts *more);

/* One split.  The `inner` of a source starts with three, by tally_split. */
typedef struct tally_windows {
    size_t length, stride;
    tally_input input;
    tally_block_store *store; /* that of `input`, or of another split */
    uint64_t first;           /* row of the store */
    tally_window_counts counts;
} tally_windows;

/* length, stride: the options. */
void tally_windows_begin(tally_windows of[3], uint64_t length, uint64_t stride);

/* Writes the blocks of a stream of tokens of 1, 2 or 4 bytes, and fills the counts that do not
 * concern its text. */
tally_status tally_windows_write(const tally_windows *w, const tally_tokens *t,
                                 tally_block_array tokens, size_t width,
                                 tally_unit_writer *to, tally_window_counts *counts);

/* Opens the store of a split and adds up its summaries, also in s->hash.  Collective. */
tally_status tally_windows_prepare(tally_source *s, tally_split split,
                                   tally_store_input how);

/* Gives the source its sizes, but for its classes, and its extents. */
tally_status tally_windows_publish(tally_source *s);

tally_status tally_windows_fetch(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_real *x,
                                 int32_t *label);

#endif
