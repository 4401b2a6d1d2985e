/* plugin.c — a compressor as a shared library: the upper half of each float.
 *
 *     tally train --plugin plugin.so --compression truncate --data digits --ranks 2 */

#include <tally/codec.h>

#include <math.h>
#include <string.h>

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return 2 * count;
}

static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return (double)INFINITY;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    for (size_t i = 0; i < piece.count; i++) {
        const float value = (float)v[i];
        uint32_t bits;

        memcpy(&bits, &value, sizeof bits);
        ((uint16_t *)bytes)[i] = (uint16_t)(bits >> 16);
    }
    *size = bound(k, piece.count);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    (void)k, (void)size;
    for (size_t i = 0; i < piece.count; i++) {
        const uint32_t bits = (uint32_t)((const uint16_t *)bytes)[i] << 16;
        float value;

        memcpy(&value, &bits, sizeof value);
        v[i] = (tally_real)value;
    }
    return TALLY_OK;
}

static const tally_codec_ops truncation = {
    .about = {.name = "truncate",
              .brief = "bfloat16, rounded toward zero",
              .paper = ""},
    .bytes = "2 n",
    .biased = true,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};

/* The loader reports a failure. */
__attribute__((constructor)) static void load(void)
{
    tally_register_codec(&truncation);
}
