/* emulator.h — a device that runs the text of warps.cu on the CPU, thread by thread as a GPU would.
 *
 * Its work takes effect at once.  Each allocation is a malloc of exactly that size, so
 * AddressSanitizer finds a kernel's access out of bounds.  Link the target device_emulator. */

#ifndef TEST_EMULATOR_H
#define TEST_EMULATOR_H

#include "kernels/device/device.h"

/* device_close frees it. */
device *emulator_open(void);

#endif
