/* sums.h — the magnitudes of tensors on a device, with the same bits on each. */

#ifndef TALLY_KERNELS_DEVICE_SUMS_H
#define TALLY_KERNELS_DEVICE_SUMS_H

#include "kernels/device/memory.h"

/* The workspace for the tensors of a layout.  Starts as {0}. */
typedef struct device_sums {
    device_arena arena;
    device_mirror tensors, sums;
    size_t capacity; /* of sums */
} device_sums;

tally_status device_sums_open(device_sums *s, device *d, const tally_layout *layout);
void device_sums_close(device_sums *s);

/* In the functions below, `d` has the tensors, and is the workspace's device or the host.  Of a span
 * they read only the count.  They wait for d. */

/* sums[k] <- the sum of the absolute values of tensors[k], or of their squares.  The tensors are some of
 * the layout's, or as long. */
tally_status device_sum_magnitudes(device_sums *s, device *d, device_tensors tensors,
                                   bool squares, double *sums);

/* *rows <- the rows of `width` values whose absolute values add up to less than `limit`. */
tally_status device_count_small_rows(device_sums *s, device *d, device_tensor tensor,
                                     size_t width, double limit, size_t *rows);

#endif
