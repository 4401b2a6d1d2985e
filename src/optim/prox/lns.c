/* lns.c — quantizes weights to a logarithmic number system.
 *
 *     w_i <- sign(w_i) 2^(e_i / factor)
 *     e_i  = round(factor log2 |w_i|), within (top - 2^(bits - 1), top]
 *
 * top / factor is the first integer above log2 of the largest |w|, so that the grid
 * stays where it is while weights grow.  Zhao, Dai, Venkatesan, Liu, Khailany, Dally
 * and Anandkumar, Low-Precision Training in Logarithmic Number System using
 * Multiplicative Weight Update, 2021, arXiv:2106.13914, section 4: updates need finer
 * weights than matrix multiplications do.  An update below half the grid spacing is
 * lost; lns_madam has none at learning rate 1 / factor.  0 stays 0. */

#include "kernels/vector/elementary.h"
#include "kernels/vector/lanes.h"
#include "optim/prox/prox.h"

#include <math.h>
#include <stddef.h>

typedef struct lns {
    uint64_t bits, factor;
} lns;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, lns, bits, "12", "[2, 16]",
                 "bits per weight, including the sign"),
    TALLY_OPTION(COUNT, lns, factor, "128", "[1, 4096]",
                 "grid points per factor of two"),
    TALLY_END};

enum { BLOCK = 256 };

static void round_block(const lns *o, tally_real top, size_t n, tally_real *w)
{
    const tally_real factor = (tally_real)o->factor;
    const tally_real least = top - (tally_real)((1 << (o->bits - 1)) - 1);
    tally_real e[BLOCK];

    for (size_t i = 0; i < n; i += TALLY_LANES)
        tally_lanes_store(
            factor *
                TALLY_SLEEF(log2, u10, tally_lanes_abs(tally_lanes_load(w + i, n - i))),
            e + i, n - i);
    for (size_t i = 0; i < n; i++) {
        tally_real whole = (tally_real)rint((double)e[i]);

        e[i] = (whole < least ? least : whole) / factor;
    }
    for (size_t i = 0; i < n; i += TALLY_LANES) {
        const tally_lanes none = {0}, x = tally_lanes_load(w + i, n - i);
        tally_lanes size = TALLY_SLEEF(exp2, u10, tally_lanes_load(e + i, n - i));

        size = tally_lanes_choose(x != 0, size, none);
        tally_lanes_store(tally_lanes_choose(x < 0, -size, size), w + i, n - i);
    }
}

static void each(const void *opened, double rate, size_t count, tally_real *w)
{
    const lns *o = opened;
    double most = 0;

    (void)rate;
    for (size_t i = 0; i < count; i++)
        most = fmax(most, fabs((double)w[i]));
    if (!(most > 0) || !isfinite(most)) return;
    const tally_real top =
        (tally_real)((double)o->factor * ceil(tally_math_log2(most)));

    for (size_t first = 0; first < count; first += BLOCK)
        round_block(o, top, count - first < BLOCK ? count - first : BLOCK, w + first);
}

const tally_prox_ops tally_prox_lns = {
    .about = {.name = "lns",
              .brief = "quantizes weights to a logarithmic number system",
              .paper = "arXiv:2106.13914",
              .options = options,
              .options_size = sizeof(lns)},
    .each = each,
};
