/* tile.h — the microkernel: one tile of c, accumulated in vector registers.
 *
 * float_tile.c and int16_tile.c instantiate it, for each instruction set, by defining
 * the two functions that are only declared here. */

#ifndef TALLY_KERNELS_GEMM_PACKED_TILE_H
#define TALLY_KERNELS_GEMM_PACKED_TILE_H

#include "kernels/gemm/packed/panels.h"
#include "kernels/vector/fma.h"

/* ROWS × VECTORS accumulators take three quarters of the registers. */
#if defined(__AVX512F__)
enum { BYTES = 64, ROWS = 12, VECTORS = 2 };
#elif defined(__AVX2__)
enum { BYTES = 32, ROWS = 6, VECTORS = 2 };
#elif defined(__aarch64__)
enum { BYTES = 16, ROWS = 6, VECTORS = 4 };
#else
enum { BYTES = 16, ROWS = 3, VECTORS = 4 };
#endif

enum { WIDTH = BYTES / 4, COLUMNS = VECTORS * WIDTH, STEPS = 4 /* unrolled */ };

static_assert(TALLY_PACKED_ROWS % ROWS == 0 && TALLY_PACKED_COLUMNS % COLUMNS == 0,
              "tiles divide the packed blocks");
static_assert(ROWS % 3 == 0, "a short tile has a third or two thirds of the rows");
static_assert(TALLY_PANEL % WIDTH == 0, "a panel is whole registers");

typedef int32_t words __attribute__((vector_size(BYTES)));
typedef float floats __attribute__((vector_size(BYTES)));

/* sum[v] += a b[v] for one row of the tile. */
INLINE void accumulate(words a, const words b[VECTORS], words sum[VECTORS]);

/* What a sum stands for, given where the scales of its row and columns are. */
INLINE floats value_of(words sum, const float *scale_a, const float *scale_b);

INLINE words load_words(const float *at)
{
    words w;

    memcpy(&w, at, sizeof w);
    return w;
}

INLINE words broadcast(const float *at)
{
    int32_t word;

    memcpy(&word, at, sizeof word);
    return word + (words){0};
}

/* Where vector v of a tile begins among panels of `depth` words. */
INLINE size_t vector_at(size_t v, size_t depth)
{
    return v * WIDTH / TALLY_PANEL * tally_panel_words(depth) + v * WIDTH % TALLY_PANEL;
}

/* A tile at the edge of c, or of doubles. */
static void store_part(const tally_packed_tile *t, const float *values)
{
    for (size_t i = 0; i < t->rows; i++) {
        tally_real *c = t->c + i * t->row_c;
        const tally_real *old = t->add ? c : t->bias;
        const float *row = values + i * COLUMNS;

        for (size_t j = 0; j < t->columns; j++)
            c[j] = old ? old[j] + (tally_real)row[j] : (tally_real)row[j];
    }
}

INLINE void multiply_rows(size_t rows, const tally_packed_tile *t)
{
    const float *a = t->a, *b = t->b;
    const size_t depth = t->words;
    words sum[ROWS][VECTORS] = {{{0}}};

    UNROLLED
    for (size_t i = 0; i < rows; i++) {
        const tally_real *c = t->c + (i < t->rows ? i : 0) * t->row_c;

        __builtin_prefetch(c + t->columns - 1, 1);
        if (VECTORS * BYTES > 64) __builtin_prefetch(c + (t->columns - 1) / 2, 1);
    }
    for (const float *x = a, *y = b + TALLY_PANEL; x < a + depth;
         x += STEPS, y += STEPS * TALLY_PANEL) {
        UNROLLED
        for (size_t k = 0; k < STEPS; k++) {
            words right[VECTORS];

            UNROLLED
            for (size_t v = 0; v < VECTORS; v++)
                right[v] = load_words(y + vector_at(v, depth) + k * TALLY_PANEL);
            UNROLLED
            for (size_t i = 0; i < rows; i++)
                accumulate(broadcast(x + i * TALLY_ROW + k), right, sum[i]);
        }
    }
    float part[ROWS * COLUMNS];
    bool whole =
        sizeof(tally_real) == sizeof(float) && t->rows == rows && t->columns == COLUMNS;
    bool add = whole && (t->add || t->bias);
    char *to = whole ? (char *)t->c : (char *)part;
    size_t stride = (whole ? t->row_c : COLUMNS) * sizeof(float);

    UNROLLED
    for (size_t i = 0; i < rows; i++, to += stride) {
        UNROLLED
        for (size_t v = 0; v < VECTORS; v++) {
            floats old, value = value_of(sum[i][v], a + i * TALLY_ROW + TALLY_WORDS,
                                         b + vector_at(v, depth));

            if (add) {
                memcpy(&old, (t->add ? to : (const char *)t->bias) + v * BYTES, BYTES);
                value += old;
            }
            memcpy(to + v * BYTES, &value, BYTES);
        }
    }
    if (!whole) store_part(t, part);
}

static void multiply(const tally_packed_tile *t)
{
    if (t->rows > 2 * ROWS / 3)
        multiply_rows(ROWS, t);
    else if (t->rows > ROWS / 3)
        multiply_rows(2 * ROWS / 3, t);
    else
        multiply_rows(ROWS / 3, t);
}

#endif
