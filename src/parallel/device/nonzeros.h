/* nonzeros.h — tells a zero mask which weights have a gradient on a device.
 *
 * A kernel writes the bits, and flags the parts that have zeros.  Only those are copied. */

#ifndef TALLY_PARALLEL_DEVICE_NONZEROS_H
#define TALLY_PARALLEL_DEVICE_NONZEROS_H

#include "kernels/device/memory.h"

struct zero_mask;

/* Starts as {0}, for which the calls after open do nothing. */
typedef struct device_nonzeros {
    uint64_t *bits, *host_bits; /* the first on the device; the second the mask's */
    size_t words;
    device_mirror flags; /* {0} on the host, which writes the mask's bits directly */
} device_nonzeros;

/* The arena owns the memory. */
tally_status device_nonzeros_open(device_nonzeros *n, device_arena *arena,
                                  const struct zero_mask *z);

/* Precedes a step's first kernel. */
tally_status device_nonzeros_begin(device_nonzeros *n);

/* For a span that the kernel has been given.  A wait must follow. */
tally_status device_nonzeros_download_flags(device_nonzeros *n, tally_span span);

/* Writes the mask's bits, once the host has all flags. */
tally_status device_nonzeros_fetch(device_nonzeros *n);

/* Gives the device's bits those of the host, which have become the mask of the result. */
tally_status device_nonzeros_place_mask(device_nonzeros *n);

#endif
