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
    {"kernels/device/decode_signs.c", (const unsigned char[]){
#embed "decode_signs.c" suffix(, 0)
    }},
    {"kernels/device/encode_signs.c", (const unsigned char[]){
#embed "encode_signs.c" suffix(, 0)
    }},
    {"kernels/device/load.c", (const unsigned char[]){
#embed "load.c" suffix(, 0)
    }},
    {"kernels/device/magnitudes.c", (const unsigned char[]){
#embed "magnitudes.c" suffix(, 0)
    }},
    {"kernels/device/sign_feedback.c", (const unsigned char[]){
#embed "sign_feedback.c" suffix(, 0)
    }},
    {"kernels/device/store.c", (const unsigned char[]){
#embed "store.c" suffix(, 0)
    }},
    {"kernels/bits/half.h", (const unsigned char[]){
#embed "../bits/half.h" suffix(, 0)
    }},
    {"kernels/vector/magnitudes.h", (const unsigned char[]){
#embed "../vector/magnitudes.h" suffix(, 0)
    }},
    /* warp.h defines what the kernels need of these. */
    {"tally/layout.h", (const unsigned char[]){0}},
    {"kernels/vector/lanes.h", (const unsigned char[]){0}},
    {"float.h", (const unsigned char[]){0}},
    {"math.h", (const unsigned char[]){0}},
    {"stdint.h", (const unsigned char[]){0}},
    {"string.h", (const unsigned char[]){0}},
};

/* clang-format on */

enum { CUDA_HEADERS = sizeof cuda_headers / sizeof *cuda_headers };

#endif
