/* sgd.c — a step against the gradient.
 *
 *     w <- w - rate (g + l2 w) - rate decay w
 *
 * Robbins and Monro, A Stochastic Approximation Method, 1951.  With a global batch of
 * all training rows it is gradient descent, which has no name of its own here.
 * State: none.  One pass over g and w; elementwise, so any span may be applied alone.
 * Without momentum the two forms of decay are one, each with its own constant. */

#include "kernels/vector/descent.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>

typedef struct sgd {
    double l2, decay;
} sgd;

static const tally_option options[] = {
    TALLY_DECAY_OPTIONS(sgd),
    TALLY_END,
};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const sgd *o = r->options;
    const tally_real rate = (tally_real)t->rate;
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++)
            w[i] = tally_sgd_step(w[i], agreed.values[i], rate, p.l2, p.shrink);
    return TALLY_OK;
}

const tally_rule_ops tally_rule_sgd = {
    .about = {.name = "sgd",
              .brief = "stochastic gradient descent",
              .paper = "Robbins and Monro 1951",
              .options = options,
              .options_size = sizeof(sgd),
              .brings = "provides derived_rate gradient_steps plain_sgd row_updates"},
    .apply = apply,
};
