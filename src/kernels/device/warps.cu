/* warps.cu — the kernels for a GPU, where a warp computes an item.  NVRTC compiles this file. */

#include "kernels/device/warp.h"

/* These need it first. */
#include "kernels/device/kernel/chunks.c"
#include "kernels/device/kernel/entries.c"
#include "kernels/device/kernel/floats.c"
#include "kernels/device/kernel/largest.c"
#include "kernels/device/kernel/load.c"
#include "kernels/device/kernel/low_rank.c"
#include "kernels/device/kernel/magnitudes.c"
#include "kernels/device/kernel/qsgd.c"
#include "kernels/device/kernel/sign_feedback.c"
#include "kernels/device/kernel/signs.c"
#include "kernels/device/kernel/store.c"
#include "kernels/device/kernel/vectors.c"

#ifndef WARP_KERNEL
#    define WARP_KERNEL extern "C" __global__ void
#endif

#define KERNEL(name)                                                                   \
    WARP_KERNEL name(name##_arguments arguments, size_t items)                         \
    {                                                                                  \
        const size_t item = ((size_t)blockIdx.x * blockDim.x + threadIdx.x) / THREADS; \
                                                                                       \
        if (item < items) kernel_##name(&arguments, item, item + 1);                   \
    }
#include "kernels/device/kernels.def"
#undef KERNEL
