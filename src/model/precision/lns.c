/* lns.c — a logarithmic number system, in which multiplication adds exponents.
 *
 *     y_i = sign(x_i) s 2^(-k_i / factor),   k_i = round(factor log2(s / |x_i|)) in [0, 2^(bits - 1))
 *
 * s: max |x|; 0 stays 0.  Zhao, Dai, Venkatesan, Liu, Khailany, Dally and Anandkumar,
 * Low-Precision Training in Logarithmic Number System using Multiplicative Weight Update,
 * 2021, arXiv:2106.13914, section 3.  Here sums stay in fp32. */

#include "model/precision/narrow.h"
#include "model/precision/precision.h"

typedef struct lns {
    uint64_t bits, factor;
} lns;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, lns, bits, "8", "[2, 16]",
                 "bits per number, including the sign"),
    TALLY_OPTION(COUNT, lns, factor, "8", "[1, 4096]",
                 "base factor: number of representable values per power of two"),
    TALLY_END,
};

static void round_range(const void *context, size_t first, size_t end)
{
    const precision_rounding r = *(const precision_rounding *)context;
    const lns *o = r.options;
    const tally_real scale = r.largest, factor = (tally_real)o->factor;
    const tally_real last = (tally_real)((1 << (o->bits - 1)) - 1);

    for (size_t i = first; i < end; i += TALLY_LANES) {
        tally_lanes v = tally_lanes_load(r.x + i, end - i), size = tally_lanes_abs(v);
        const tally_lanes none = {0};
        tally_lanes k = PRECISION_ROUND(TALLY_SLEEF(log2, u10, scale / size) * factor);

        k = tally_lanes_choose(k < last, k, last + none);
        size = TALLY_SLEEF(exp2, u10, k / -factor) * scale;
        size = tally_lanes_choose(v != 0, size, none);
        tally_lanes_store(tally_lanes_choose(v < 0, -size, size), r.to + i, end - i);
    }
}

const tally_precision_ops tally_precision_lns = {
    .about = {.name = "lns",
              .brief = "matrix multiplications in a logarithmic number system",
              .paper = "arXiv:2106.13914",
              .options = options,
              .options_size = sizeof(lns)},
    .round = precision_round_scaled,
};
