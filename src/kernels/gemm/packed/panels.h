/* panels.h — the layout of packed operands, and the loops that write and read it.
 *
 * A line is a row of a or a column of b, cut to one block of the inner dimension.  It
 * is packed into 32-bit words, each one float or two 16-bit integers; integers come with
 * a float, the line's scale.
 *
 *     rows of a     one after the other: TALLY_WORDS words, the scale, padding
 *     panels of b   TALLY_PANEL columns interleaved: their scales, their first words, ...
 *
 * The layout is the same for every instruction set. */

#ifndef TALLY_KERNELS_GEMM_PACKED_PANELS_H
#define TALLY_KERNELS_GEMM_PACKED_PANELS_H

#include "kernels/gemm/packed/packed.h"

enum {
    TALLY_WORDS = 384,            /* of a line, at most */
    TALLY_ROW = TALLY_WORDS + 16, /* from row to row: not a multiple of a cache way */
    TALLY_PANEL = 16,
    TALLY_GROUP = 16, /* values; a block is a multiple of it, padded with zeros */
    TALLY_STRIP = 64, /* lines that are gathered at a time from a transposed operand */
    TALLY_PACK_SCRATCH = TALLY_STRIP * (2 * TALLY_WORDS + 1) /* words */
};

/* One block of an operand, as it lies in memory. */
typedef struct tally_lines {
    tally_stored first;
    size_t count, depth; /* lines, and values of each */
    size_t stride;       /* in values: from line to line, or if transposed within one */
    bool transposed;
    bool int16; /* whether to quantize */
} tally_lines;

/* Words of each packed line. */
static inline size_t tally_lines_words(const tally_lines *l)
{
    size_t padded = (l->depth + TALLY_GROUP - 1) / TALLY_GROUP * TALLY_GROUP;

    return l->int16 ? padded / 2 : padded;
}

static inline size_t tally_panel_words(size_t words)
{
    return (words + 1) * TALLY_PANEL;
}

/* Both append lines of zeros: up to a multiple of 8 rows, or of TALLY_PANEL columns. */
typedef struct tally_pack_loops {
    void (*rows)(const tally_lines *a, float *scratch, float *to);
    void (*panels)(const tally_lines *b, float *scratch, float *to);
} tally_pack_loops;

/* c <- a b (+ c when add) for at most as many rows and columns as the kernel has. */
typedef struct tally_packed_tile {
    const float *a, *b;
    size_t words, rows, columns;
    tally_real *c;
    size_t row_c;
    bool add;
    const tally_real *bias; /* without add: a row that is added to each; may be NULL */
} tally_packed_tile;

struct tally_packed_kernel {
    const char *name;
    size_t rows, columns; /* of a tile */
    bool int16;
    void (*multiply)(const tally_packed_tile *t);
};

typedef void tally_dots_loop(const tally_gemm *g, tally_stored b);

/* ---- one of each per instruction set: see kernels/machine/isa.h ---- */

extern const tally_pack_loops tally_pack_table, tally_pack_table_avx2,
    tally_pack_table_avx512;
extern const tally_packed_kernel tally_float_kernel, tally_float_kernel_avx2,
    tally_float_kernel_avx512;
extern const tally_packed_kernel tally_int16_kernel, tally_int16_kernel_avx2,
    tally_int16_kernel_avx512, tally_int16_kernel_avxvnni,
    tally_int16_kernel_avx512vnni;
tally_dots_loop tally_dots, tally_dots_avx2, tally_dots_avx512;

#endif
