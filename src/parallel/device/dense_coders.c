/* dense_coders.c — where the compressors that send every value have their codes and scales. */

#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "parallel/codec/codec.h"
#include "parallel/codec/memory.h"
#include "parallel/device/coder.h"

#include <math.h>

/* One thread computes a scale, so longer blocks would leave a GPU idle. */
enum { MAX_BLOCK = 4096 };

static bool describe_blocks(device_messages *m, const char *option)
{
    const double block = coder_number(m, option);

    m->format.block = (unsigned)fmin(block, MAX_BLOCK);
    return block <= MAX_BLOCK;
}

/* A value that is not finite shows in its scale. */
static tally_status check_scales(const device_messages *m, size_t i,
                                 const unsigned char *bytes)
{
    const device_unit *units = m->units.here;

    for (size_t u = m->places[i].unit; m->format.block && u < m->places[i + 1].unit;
         u++) {
        const float *scales = (const void *)(bytes + units[u].scales);
        const size_t count = tally_divide_up(units[u].span.count, m->format.block);

        for (size_t b = 0; b < count; b++)
            if (!isfinite(scales[b]))
                return tally_codec_check_scale(m->plan.codec, b, (double)scales[b]);
    }
    return TALLY_OK;
}

/* ---- fp32, bf16 and fp16 ---- */

static bool describe_floats(device_messages *m)
{
    m->format.type = coder_is_for(m, "bf16")   ? DEVICE_BFLOAT16
                     : coder_is_for(m, "fp16") ? DEVICE_FLOAT16
                                               : DEVICE_FLOAT32;
    if (m->format.type == DEVICE_FLOAT16) return coder_has_choice(m, "scale", "1");
    return m->format.type == DEVICE_BFLOAT16 || coder_is_for(m, "fp32");
}

static void locate_floats(const device_messages *m, size_t, size_t at,
                          device_unit *unit)
{
    unit->codes += at * device_type_bytes(m->format.type);
}

const device_coder device_coder_floats = {describe_floats, KERNEL_encode_floats,
                                          KERNEL_decode_floats, check_scales,
                                          locate_floats};

/* ---- sign: the words of signs, then the scales ---- */

static bool describe_signs(device_messages *m)
{
    if (!coder_is_for(m, "sign")) return false;
    m->format.has_squares = coder_has_choice(m, "scale", "norm");
    return describe_blocks(m, "block");
}

static void locate_signs(const device_messages *m, size_t count, size_t at,
                         device_unit *unit)
{
    unit->codes += at / 8;
    unit->scales += 8 * tally_bits_words(count) + at / m->format.block * sizeof(float);
}

const device_coder device_coder_signs = {describe_signs, KERNEL_encode_signs,
                                         KERNEL_decode_signs, check_scales,
                                         locate_signs};

/* ---- qsgd: the norms, then the codes ---- */

static bool describe_qsgd(device_messages *m)
{
    if (!coder_is_for(m, "qsgd") || tally_codec_rounds_to_nearest(m->plan.codec))
        return false;
    m->format.has_squares = coder_has_choice(m, "norm", "2");
    m->format.levels = (unsigned)coder_number(m, "levels");
    return describe_blocks(m, "bucket");
}

static void locate_qsgd(const device_messages *m, size_t count, size_t at,
                        device_unit *unit)
{
    unit->scales += at / m->format.block * sizeof(float);
    unit->codes += tally_divide_up(count, m->format.block) * sizeof(float) +
                   tally_packed_bytes(at, tally_packed_bits(2 * m->format.levels + 1));
}

const device_coder device_coder_qsgd = {describe_qsgd, KERNEL_encode_qsgd,
                                        KERNEL_decode_qsgd, check_scales, locate_qsgd};
