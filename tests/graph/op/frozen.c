/* Any range of a transposed matrix is read in the order of its shape. */

#include "graph/op/frozen.h"

#include "support/expect.h"

Test(frozen, any_range_of_a_transposed_matrix_is_read_in_order)
{
    enum { ROWS = 70, COLUMNS = 5, N = ROWS * COLUMNS };

    float stored[N];
    const tally_frozen f = {
        .at = stored,
        .type = TALLY_STORED_F32,
        .transposed = 1,
        .shape.size = {ROWS, COLUMNS}
    };

    for (size_t i = 0; i < N; i++)
        stored[i % COLUMNS * ROWS + i / COLUMNS] = (float)(i + 1);
    for (size_t first = 0; first <= 2 * COLUMNS; first++)
        for (size_t n = 0; first + n <= N; n++) {
            tally_real read[N + 1] = {0};

            tally_frozen_read(&f, first, n, read);
            for (size_t i = 0; i <= N; i++)
                if ((size_t)read[i] != (i < n ? first + i + 1 : 0))
                    cr_fatal("value %zu of %zu from %zu on", i, n, first);
        }
}
