/* csr_product.c — products of a sparse matrix X, in compressed rows, and a dense one.
 *
 * Columns are taken in blocks of a constant size, which stay in registers for a row of X. */

#include "kernels/sparse/csr_product.h"

#include "base/scalar.h"
#include "kernels/vector/lanes.h"

#define ALWAYS_INLINE static inline __attribute__((always_inline))

typedef tally_real pair __attribute__((vector_size(2 * sizeof(tally_real))));

/* Defines a function for `count` vectors of a type, from one column of row i on. */
#define BLOCK(name, type, lanes_each, count)                                           \
    ALWAYS_INLINE void name(tally_csr_product p, size_t i, size_t column,              \
                            bool transposes)                                           \
    {                                                                                  \
        const size_t end = p.start[i + 1], own = i * p.width + column;                 \
        const size_t lanes = (lanes_each);                                             \
        type held[count], other;                                                       \
                                                                                       \
        memset(held, 0, sizeof held);                                                  \
        for (size_t v = 0; transposes && v < (count); v++)                             \
            memcpy(&held[v], p.a + own + v * lanes, sizeof other);                     \
        for (size_t k = p.start[i]; k < end; k++) {                                    \
            const size_t at = p.index[k] * p.width + column;                           \
            const tally_real x = p.value[k];                                           \
                                                                                       \
            for (size_t v = 0; v < (count); v++) {                                     \
                memcpy(&other, (transposes ? p.y : p.a) + at + v * lanes,              \
                       sizeof other);                                                  \
                if (transposes) {                                                      \
                    other += x * held[v];                                              \
                    memcpy(p.y + at + v * lanes, &other, sizeof other);                \
                } else {                                                               \
                    held[v] += x * other;                                              \
                }                                                                      \
            }                                                                          \
        }                                                                              \
        for (size_t v = 0; !transposes && v < (count); v++)                            \
            memcpy(p.y + own + v * lanes, &held[v], sizeof other);                     \
    }

BLOCK(four_vectors, tally_lanes, TALLY_LANES, 4)
BLOCK(two_vectors, tally_lanes, TALLY_LANES, 2)
BLOCK(one_vector, tally_lanes, TALLY_LANES, 1)
BLOCK(two_values, pair, 2, 1)
BLOCK(one_value, tally_real, 1, 1)

ALWAYS_INLINE void row_columns(tally_csr_product p, size_t i, size_t column, size_t end,
                               bool transposes)
{
    const size_t lanes = TALLY_LANES;

    for (; column + 4 * lanes <= end; column += 4 * lanes)
        four_vectors(p, i, column, transposes);
    for (; column + 2 * lanes <= end; column += 2 * lanes)
        two_vectors(p, i, column, transposes);
    for (; column + lanes <= end; column += lanes)
        one_vector(p, i, column, transposes);
    for (; column + 2 <= end; column += 2)
        two_values(p, i, column, transposes);
    if (column < end) one_value(p, i, column, transposes);
}

static void multiply(const void *context, size_t first, size_t end)
{
    const tally_csr_product p = *(const tally_csr_product *)context;

    for (size_t i = first; i < end; i++)
        row_columns(p, i, 0, p.width, false);
}

static void add_transposed(const void *context, size_t first, size_t end)
{
    const tally_csr_product p = *(const tally_csr_product *)context;

    for (size_t i = 0; i < p.rows; i++)
        row_columns(p, i, first * TALLY_CSR_STRIP,
                    tally_min(end * TALLY_CSR_STRIP, p.width), true);
}

const tally_csr_loops tally_csr_table = {multiply, add_transposed};
