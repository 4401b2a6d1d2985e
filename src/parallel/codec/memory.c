/* memory.c — error feedback: what a message leaves out is part of the next.
 *
 *     p = v + e / rate,   send C(p),   e <- rate (p - Q(p))
 *
 * In units of updates, so that a change of the rate needs no correction.  Karimireddy,
 * Rebjock, Stich, Jaggi, Error Feedback Fixes SignSGD and other Gradient Compression
 * Schemes, 2019, arXiv:1901.09847, Algorithm 2.
 *
 * Some codecs have a message for NaN and infinities (`grid`, `two_bit`).  What they
 * leave out would stay in e for ever, and the value would say the same in each step. */

#include "parallel/codec/memory.h"

#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

#include <math.h>

void tally_memory_add(const tally_real *memory, double rate, size_t n, tally_real *v)
{
    tally_vector_add((tally_real)(1 / rate), memory, n, v);
}

typedef struct residual {
    const tally_codec *k;
    tally_real rate;
    const tally_real *v;
    tally_real *memory, *velocity;
} residual;

/* r.memory holds what was sent. */
static tally_status keep_range(const void *context, size_t first, size_t end)
{
    const residual r = *(const residual *)context;
    int finite = true;

    for (size_t i = first; r.velocity && i < end; i++)
        if (r.memory[i] != 0) r.velocity[i] = 0;
    for (size_t i = first; i < end; i++) {
        r.memory[i] = r.rate * (r.v[i] - r.memory[i]);
        finite &= isfinite(r.memory[i]) != 0;
    }
    if (finite) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "compressor %s: the error-feedback residual is not finite",
                      r.k->ops->about.name);
}

tally_status tally_memory_keep(tally_codec *k, tally_piece piece, const void *message,
                               size_t bytes, double rate, const tally_real *v,
                               tally_real *memory, tally_real *velocity)
{
    TALLY_TRY(tally_codec_decode(k, piece, message, bytes, memory));
    return tally_try_range(piece.count, 1, keep_range,
                           &(residual){k, (tally_real)rate, v, memory, velocity});
}
