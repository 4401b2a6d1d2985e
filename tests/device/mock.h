/* mock.h — a device that is as strict as a GPU, and counts what it does.
 *
 * Its memory faults on any access by the host.  Its work takes effect only in device_wait, so a missing
 * wait gives wrong results, and so does a copy whose host memory changes too early. */

#ifndef TALLY_TESTS_DEVICE_MOCK_H
#define TALLY_TESTS_DEVICE_MOCK_H

#include "kernels/device/device.h"

/* It outlives the device. */
typedef struct mock_record {
    size_t fails_at; /* set by the test: the call of that number fails; 0: none */
    size_t calls;
    size_t copied;          /* bytes between host and device */
    size_t held, most_held; /* bytes of device memory */
    size_t blocks;          /* not yet released, pinned ones included */
} mock_record;

device *mock_open(mock_record *record);

#endif
