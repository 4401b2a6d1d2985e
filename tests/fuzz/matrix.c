/* matrix.c — any bytes as arrays of NumPy that are a table: each value is the same as a
 * number and as text.
 *
 * Byte 0 chooses the part. */

#include "data/tabular/matrix.h"

#include "tally/layout.h"

#include "data/tabular/csv/cells.h"
#include "fuzz.h"

#include <assert.h>
#include <float.h>
#include <math.h>

/* A subnormal float has few digits: its text must round to the same float. */
static double tolerance(const tally_npy *array, double value)
{
    return fmax(1e-6 * fabs(value), array->size < 8 ? (double)FLT_TRUE_MIN / 2 : 0);
}

static void check_values(tally_matrix *a)
{
    assert(a->label <= a->columns && a->features <= a->columns);
    for (size_t row = 0; row < a->rows; row++) {
        for (size_t k = 0; k < a->columns; k++) {
            double value = tally_matrix_value(a, row, k), again;
            tally_cell cell;

            tally_matrix_cell(a, row, k, &cell);
            if (k == a->features && a->y.kind == 'U')
                assert(isnan(value) && cell.n < TALLY_WORD_MOST);
            else if (tally_cell_number(&cell, '.', &again))
                assert(fabs(again - value) <=
                       tolerance(k < a->features ? &a->x : &a->y, value));
            else
                assert(!isfinite((tally_real)value));
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static const tally_matrix_part parts[] = {TALLY_PART_TRAIN, TALLY_PART_TEST,
                                              TALLY_PART_OTHER};
    tally_matrix a = {0};
    tally_stream s;

    if (count == 0) return 0;
    tally_status status = tally_stream_over(&s, "input", bytes + 1, count - 1, NULL);
    if (!status && s.binary) {
        status = tally_matrix_open(&a, &s, parts[bytes[0] % 3]);
        assert(status == TALLY_OK || status == TALLY_FORMAT);
        if (status)
            assert(*tally_error_sentence());
        else
            check_values(&a);
    }
    tally_matrix_close(&a);
    tally_stream_close(&s);
    return 0;
}
