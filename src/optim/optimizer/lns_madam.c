/* lns_madam.c — Madam on a logarithmic grid: exponents move by integers.
 *
 *     v, h as in multiplicative.c
 *     w <- w 2^(-rate round(h) sign(w)),    then within most
 *
 * Zhao, Dai, Venkatesan, Liu, Khailany, Dally and Anandkumar, Low-Precision Training in
 * Logarithmic Number System using Multiplicative Weight Update, 2021, arXiv:2106.13914.
 * With weights that are powers of 2^rate (1/128 gives 128 per octave) a step is an
 * integer number of grid points, so no further rounding occurs.
 * State: 1 vector and a number for each tensor.  Elementwise. */

#include "optim/optimizer/multiplicative.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

static const double ln_2 = 0.69314718055994530942;

static const tally_option options[] = {TALLY_MULTIPLICATIVE_OPTIONS, TALLY_END};

static void move(tally_rule *r, const tally_step *t, tally_multiplicative_piece *p,
                 tally_real *w)
{
    (void)r;
    for (size_t i = 0; i < p->count; i++)
        p->h[i] = rint(p->h[i]) * (tally_real)(t->rate * ln_2);
    tally_multiplicative_scale(p, w);
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    tally_multiplicative_walk(r, t, s, agreed.values, w, move);
    return TALLY_OK;
}

static const tally_slot slots[] = {TALLY_MULTIPLICATIVE_SLOTS, TALLY_END};

const tally_rule_ops tally_rule_lns_madam = {
    .about = {.name = "lns_madam",
              .brief = "LNS-Madam: Madam with integer steps on a logarithmic grid",
              .paper = "arXiv:2106.13914",
              .options = options,
              .options_size = sizeof(tally_multiplicative),
              .slots = slots,
              .brings = "rate=0.0078125\nprovides derived_rate multiplicative_steps"},
    .apply = apply,
    .start = tally_multiplicative_start,
};
