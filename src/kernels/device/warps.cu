/* warps.cu — the kernels for a GPU, where a warp computes an item.  NVRTC compiles this file. */

#include "kernels/device/warp.h"

#include "kernels/device/decode_signs.c"
#include "kernels/device/encode_signs.c"
#include "kernels/device/load.c"
#include "kernels/device/magnitudes.c"
#include "kernels/device/sign_feedback.c"
#include "kernels/device/store.c"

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
