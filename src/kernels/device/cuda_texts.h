/* cuda_texts.h — warps.cu and all that it includes, for cuda_compile.c alone. */

#ifndef TALLY_KERNELS_DEVICE_CUDA_TEXTS_H
#define TALLY_KERNELS_DEVICE_CUDA_TEXTS_H

static const unsigned char cuda_source[] = {
#embed "warps.cu" suffix(, 0)
};

/* clang-format off */
static const struct {
    const char *name;
    const unsigned char *text;
} cuda_headers[] = {
    {"kernels/device/warp.h", (const unsigned char[]){
#embed "warp.h" suffix(, 0)
    }},
    {"kernels/device/kernels.h", (const unsigned char[]){
#embed "kernels.h" suffix(, 0)
    }},
    {"kernels/device/kernels.def", (const unsigned char[]){
#embed "kernels.def" suffix(, 0)
    }},
    {"kernels/device/blocks.h", (const unsigned char[]){
#embed "blocks.h" suffix(, 0)
    }},
    {"kernels/device/tensors.h", (const unsigned char[]){
#embed "tensors.h" suffix(, 0)
    }},
    {"kernels/device/kernel/coding.h", (const unsigned char[]){
#embed "kernel/coding.h" suffix(, 0)
    }},
    {"kernels/device/kernel/low_rank.h", (const unsigned char[]){
#embed "kernel/low_rank.h" suffix(, 0)
    }},
    {"kernels/device/kernel/units.h", (const unsigned char[]){
#embed "kernel/units.h" suffix(, 0)
    }},
    {"kernels/device/kernel/vectors.h", (const unsigned char[]){
#embed "kernel/vectors.h" suffix(, 0)
    }},
    {"kernels/device/kernel/chunks.c", (const unsigned char[]){
#embed "kernel/chunks.c" suffix(, 0)
    }},
    {"kernels/device/kernel/entries.c", (const unsigned char[]){
#embed "kernel/entries.c" suffix(, 0)
    }},
    {"kernels/device/kernel/floats.c", (const unsigned char[]){
#embed "kernel/floats.c" suffix(, 0)
    }},
    {"kernels/device/kernel/largest.c", (const unsigned char[]){
#embed "kernel/largest.c" suffix(, 0)
    }},
    {"kernels/device/kernel/load.c", (const unsigned char[]){
#embed "kernel/load.c" suffix(, 0)
    }},
    {"kernels/device/kernel/low_rank.c", (const unsigned char[]){
#embed "kernel/low_rank.c" suffix(, 0)
    }},
    {"kernels/device/kernel/magnitudes.c", (const unsigned char[]){
#embed "kernel/magnitudes.c" suffix(, 0)
    }},
    {"kernels/device/kernel/qsgd.c", (const unsigned char[]){
#embed "kernel/qsgd.c" suffix(, 0)
    }},
    {"kernels/device/kernel/sign_feedback.c", (const unsigned char[]){
#embed "kernel/sign_feedback.c" suffix(, 0)
    }},
    {"kernels/device/kernel/signs.c", (const unsigned char[]){
#embed "kernel/signs.c" suffix(, 0)
    }},
    {"kernels/device/kernel/store.c", (const unsigned char[]){
#embed "kernel/store.c" suffix(, 0)
    }},
    {"kernels/device/kernel/vectors.c", (const unsigned char[]){
#embed "kernel/vectors.c" suffix(, 0)
    }},
    {"kernels/bits/chunks.h", (const unsigned char[]){
#embed "../bits/chunks.h" suffix(, 0)
    }},
    {"kernels/bits/half.h", (const unsigned char[]){
#embed "../bits/half.h" suffix(, 0)
    }},
    {"kernels/bits/levels.h", (const unsigned char[]){
#embed "../bits/levels.h" suffix(, 0)
    }},
    {"kernels/bits/packer.h", (const unsigned char[]){
#embed "../bits/packer.h" suffix(, 0)
    }},
    {"kernels/bits/qsgd.h", (const unsigned char[]){
#embed "../bits/qsgd.h" suffix(, 0)
    }},
    {"kernels/bits/rice.h", (const unsigned char[]){
#embed "../bits/rice.h" suffix(, 0)
    }},
    {"kernels/random/philox.h", (const unsigned char[]){
#embed "../random/philox.h" suffix(, 0)
    }},
    {"kernels/vector/descent.h", (const unsigned char[]){
#embed "../vector/descent.h" suffix(, 0)
    }},
    {"kernels/vector/magnitudes.h", (const unsigned char[]){
#embed "../vector/magnitudes.h" suffix(, 0)
    }},
    /* warp.h defines what the kernels need of these. */
    {"tally/layout.h", (const unsigned char[]){0}},
    {"kernels/vector/lanes.h", (const unsigned char[]){0}},
    {"endian.h", (const unsigned char[]){0}},
    {"float.h", (const unsigned char[]){0}},
    {"math.h", (const unsigned char[]){0}},
    {"stddef.h", (const unsigned char[]){0}},
    {"stdint.h", (const unsigned char[]){0}},
    {"string.h", (const unsigned char[]){0}},
};

/* clang-format on */

enum { CUDA_HEADERS = sizeof cuda_headers / sizeof *cuda_headers };

#endif
