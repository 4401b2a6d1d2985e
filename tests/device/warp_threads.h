/* warp_threads.h — the 32 threads of a warp as coroutines, which take turns between warp operations.
 *
 * Warps run one after the other, so this shows no race between them.  A shuffle or a ballot orders the
 * threads' accesses to memory here, but on a GPU only __syncwarp does. */

#ifndef TEST_WARP_THREADS_H
#define TEST_WARP_THREADS_H

#include <stddef.h>
#include <stdint.h>

typedef struct warp_index {
    unsigned x;
} warp_index;

/* CUDA's, for the thread that runs. */
extern warp_index threadIdx, blockIdx, blockDim;

/* Calls body on each thread of the grid.  Aborts unless all threads of a warp make the same warp
 * operations, with a full mask.  Launches of several threads take turns. */
void warp_launch(size_t blocks, unsigned block_threads, void (*body)(const void *),
                 const void *context);

/* __shfl_xor_sync, __ballot_sync and __syncwarp.  A double holds any value that is shuffled. */
double warp_shuffle_xor(unsigned mask, double value, int distance);
unsigned warp_ballot(unsigned mask, bool holds);
void warp_synchronize(unsigned mask);

#endif
