/* int_madam.c — integer Madam: a weight is its sign and a level k.
 *
 *     w = sign most exp(-unit k),    k in 0 ... levels - 1
 *     v, h and most as in multiplicative.c
 *     k <- k + round(h rate / unit) sign
 *
 * Bernstein et al., Learning Compositional Functions via Multiplicative Weight Updates,
 * 2020, arXiv:2006.14560, section 5 (B-bit Madam; 4096 levels are 12 bits).  The level
 * is recovered from the weight; initial weights are rounded to the nearest level.  A
 * gradient below unit / (2 rate) root mean squares has no effect.
 * State: 1 vector and a number for each tensor.  Elementwise. */

#include "kernels/vector/lanes.h"
#include "optim/optimizer/multiplicative.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

typedef struct int_madam {
    tally_multiplicative of; /* must be first */
    uint64_t levels;
    double unit;
} int_madam;

static const tally_option options[] = {
    TALLY_MULTIPLICATIVE_OPTIONS,
    TALLY_OPTION(COUNT, int_madam, levels, "4096", "[2, 1048576]",
                 "number of magnitudes that a weight can take"),
    TALLY_OPTION(REAL, int_madam, unit, "0.001", "[1e-5, 1]",
                 "logarithm of the ratio between adjacent magnitudes"),
    TALLY_END};

/* k <- ln(most / |w|) */
static void read_sizes(const tally_multiplicative_piece *p, const tally_real *w,
                       tally_real *k)
{
    for (size_t i = 0; i < p->count; i += TALLY_LANES) {
        size_t left = p->count - i;
        tally_lanes size = tally_lanes_abs(tally_lanes_load(w + i, left));

        tally_lanes_store(tally_lanes_log(p->most / size), k + i, left);
    }
}

/* w <- sign(w) most exp(-k) */
static void write_sizes(const tally_multiplicative_piece *p, const tally_real *k,
                        tally_real *w)
{
    for (size_t i = 0; i < p->count; i += TALLY_LANES) {
        size_t left = p->count - i;
        tally_lanes size = p->most * tally_lanes_exp(-tally_lanes_load(k + i, left));
        tally_lanes x = tally_lanes_load(w + i, left);

        tally_lanes_store(tally_lanes_choose(x < 0, -size, size), w + i, left);
    }
}

static void move(tally_rule *r, const tally_step *t, tally_multiplicative_piece *p,
                 tally_real *w)
{
    const int_madam *o = r->options;
    const tally_real unit = (tally_real)o->unit, last = (tally_real)(o->levels - 1);
    const tally_real factor = (tally_real)(t->rate / o->unit);
    tally_real k[TALLY_MULTIPLICATIVE_BLOCK] = {0};

    w += p->first;
    read_sizes(p, w, k);
    for (size_t i = 0; i < p->count; i++) {
        tally_real step = rint(p->h[i] * factor);
        tally_real level = rint(k[i] / unit) + (w[i] < 0 ? -step : step);

        level = level > last ? last : level;
        k[i] = unit * (level < 0 ? 0 : level);
    }
    write_sizes(p, k, w);
}

static tally_status start(tally_rule *r, tally_real *w)
{
    const tally_step still = {.rate = 0};

    TALLY_TRY(tally_multiplicative_start(r, w));
    for (size_t n = 0; n < r->layout->count; n++) {
        tally_span s = r->layout->tensors[n].span;
        tally_multiplicative_piece p = {.most =
                                            ((const tally_real *)r->state.at[1])[n]};

        for (size_t done = 0; done < s.count; done += p.count) {
            size_t left = s.count - done;

            p.first = s.first + done;
            p.count =
                left < TALLY_MULTIPLICATIVE_BLOCK ? left : TALLY_MULTIPLICATIVE_BLOCK;
            move(r, &still, &p, w);
        }
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    tally_multiplicative_walk(r, t, s, agreed.values, w, move);
    return TALLY_OK;
}

static const tally_slot slots[] = {TALLY_MULTIPLICATIVE_SLOTS, TALLY_END};

const tally_rule_ops tally_rule_int_madam = {
    .about = {.name = "int_madam",
              .brief = "integer Madam: each weight is a sign and an integer level",
              .paper = "arXiv:2006.14560",
              .options = options,
              .options_size = sizeof(int_madam),
              .slots = slots,
              .brings = "rate=0.01\nprovides derived_rate multiplicative_steps"},
    .apply = apply,
    .start = start,
};
