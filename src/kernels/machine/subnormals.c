/* subnormals.c — the flush-to-zero mode of x86. */

#include "kernels/machine/subnormals.h"

#ifdef __SSE2__

#    include "kernels/machine/reproducible.h"

#    include <xmmintrin.h>

unsigned tally_subnormals_flush(void)
{
    const unsigned mode = _mm_getcsr();

    if (!tally_is_reproducible()) _mm_setcsr(mode | _MM_FLUSH_ZERO_ON);
    return mode;
}

void tally_subnormals_restore(unsigned mode)
{
    _mm_setcsr(mode);
}

#else

unsigned tally_subnormals_flush(void)
{
    return 0;
}

void tally_subnormals_restore(unsigned mode)
{
    (void)mode;
}

#endif
