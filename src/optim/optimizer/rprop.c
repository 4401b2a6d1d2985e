/* rprop.c — steps by sign alone, longer while the sign stays and shorter once it turns.
 *
 *     d <- d grow      where sign(g) = sign(last)
 *     d <- d shrink    where sign(g) = -sign(last); there g <- 0
 *     d within [least, most],    d_0 = 1
 *     w <- w - rate d sign(g),   last <- g
 *
 * Riedmiller and Braun, A Direct Adaptive Method for Faster Backpropagation Learning:
 * The RPROP Algorithm, 1993, without its step back (iRprop-).  d counts in rates, so
 * that the schedule acts: --rate is the first step, 0.1 in the paper.  Made for
 * gradients of all samples (--accumulate 0).  In small batches a sign may stay by chance,
 * so steps are short at first and grow tenfold at most, not 500 times.
 * State: 2 vectors (last: the sign).  Elementwise. */

#include "optim/optimizer/rule.h"
#include "optim/optimizer/signs.h"

#include <stddef.h>

typedef struct rprop {
    double grow, shrink, least, most;
} rprop;

static const tally_option options[] = {
    TALLY_OPTION(REAL, rprop, grow, "1.2", "[1, inf)",
                 "step-size factor when the gradient keeps its sign"),
    TALLY_OPTION(REAL, rprop, shrink, "0.5", "(0, 1]",
                 "step-size factor when the gradient changes sign"),
    TALLY_OPTION(REAL, rprop, least, "1e-5", "(0, 1]",
                 "minimum step size, as a multiple of --lr"),
    TALLY_OPTION(REAL, rprop, most, "10", "[1, inf)",
                 "maximum step size, as a multiple of --lr"),
    TALLY_END};

static tally_status open(tally_rule *r)
{
    tally_real *d = r->state.at[0];

    for (size_t i = 0; i < r->layout->length; i++)
        d[i] = 1;
    return TALLY_OK;
}

/* turn: 1 where the sign is kept, -1 where it turns, 0 where there was or is none. */
static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const rprop *o = r->options;
    const tally_real grow = (tally_real)o->grow, shrink = (tally_real)o->shrink;
    const tally_real least = (tally_real)o->least, most = (tally_real)o->most;
    const tally_real rate = (tally_real)t->rate;
    tally_real *d = r->state.at[0], *last = r->state.at[1];

    for (size_t i = s.first; i < s.first + s.count; i++) {
        tally_real sign = tally_sign(agreed.values[i]), turn = sign * last[i];
        tally_real longer = turn > 0 ? grow : 1, shorter = turn < 0 ? shrink : 1;
        tally_real step = d[i] * longer * shorter;

        step = step < least ? least : step;
        step = step > most ? most : step;
        sign = turn < 0 ? 0 : sign;
        d[i] = step;
        last[i] = sign;
        w[i] -= rate * step * sign;
    }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"d",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"last", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_rprop = {
    .about = {.name = "rprop",
              .brief = "Rprop: sign updates with an adaptive step size per weight",
              .paper = "Riedmiller and Braun 1993",
              .options = options,
              .options_size = sizeof(rprop),
              .slots = slots,
              .brings = "rate=0.001\nprovides derived_rate batch_signs"},
    .open = open,
    .apply = apply,
};
