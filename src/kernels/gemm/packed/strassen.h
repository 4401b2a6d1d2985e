/* strassen.h — int16 tiles of twice the size, in 7 multiplications instead of 8. */

#ifndef TALLY_KERNELS_GEMM_PACKED_STRASSEN_H
#define TALLY_KERNELS_GEMM_PACKED_STRASSEN_H

#include "kernels/gemm/packed/panels.h"
#include "kernels/vector/prefetcher.h"

enum {
    TALLY_STRASSEN_ROWS = 12,
    TALLY_STRASSEN_COLUMNS = 2 * TALLY_PANEL,
    TALLY_STRASSEN_SUMS = 5 /* of each operand, a quarter of its size each */
};

/* Both return false, with c unchanged, if a sum does not fit 16 bits.  They skip the columns
 * after the last multiple of TALLY_STRASSEN_COLUMNS. */
typedef struct tally_strassen {
    /* sums <- those of the panels t->b. */
    bool (*sum_panels)(const tally_packed_tile *t, float *sums);
    /* Computes t, which has TALLY_STRASSEN_ROWS rows, and advances both prefetchers as often
     * as tiles of half the size would.  scratch: TALLY_PACK_SCRATCH words. */
    bool (*multiply)(const tally_packed_tile *t, const float *sums, float *scratch,
                     tally_prefetcher next[2]);
} tally_strassen;

/* With VNNI the multiplications are too fast to repay the sums. */
extern const tally_strassen tally_strassen_avx2;

#endif
