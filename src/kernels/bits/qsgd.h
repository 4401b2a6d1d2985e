/* qsgd.h — the code of a value under the compressor qsgd, with s levels of a norm, and the value of a code. */

#ifndef TALLY_KERNELS_BITS_QSGD_H
#define TALLY_KERNELS_BITS_QSGD_H

#include "tally/layout.h"

#include "kernels/random/philox.h"

#include <math.h>

/* place is 0 where v or the norm leaves nothing to compare (NaN), and at most s: the norm was rounded to
 * float.  It is not negative, so that (int) rounds it down. */
static inline uint16_t tally_qsgd_code(tally_real v, uint32_t coin, double norm,
                                       double s)
{
    double place = s * fabs((double)v) / norm;

    place = place > 0 ? place : 0;
    place = place < s ? place : s;
    int level = (int)place;

    level += tally_codec_uniform(coin) < place - level;
    return (uint16_t)((int)s + (v < 0 ? -level : level));
}

static inline tally_real tally_qsgd_value(int code, double norm, double s)
{
    return (tally_real)(norm * (code - s) / s);
}

#endif
