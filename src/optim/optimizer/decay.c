/* decay.c — weight decay, on the tensors that decay.
 *
 *     decoupled   w <- w - rate decay w                   beside the step
 *     coupled     g <- g + decay w                        an L2 penalty, in the step
 *
 * Loshchilov and Hutter, Decoupled Weight Decay Regularization, 2019, arXiv:1711.05101,
 * tell the two apart.  The decoupled form subtracts instead of scaling by 1 - rate
 * decay: in single precision that factor is 1 as soon as rate decay is below 6e-8. */

#include "optim/optimizer/decay.h"

void tally_decay(const tally_layout *layout, tally_span s, double rate, double decay,
                 tally_real *w)
{
    tally_stretches stretches = tally_stretches_of(layout, s, 0, rate * decay);
    tally_stretch p;

    while (rate * decay > 0 && tally_stretches_next(&stretches, &p))
        for (size_t i = p.first; i < p.end && p.shrink > 0; i++)
            w[i] -= p.shrink * w[i];
}

void tally_decay_into(const tally_layout *layout, tally_span s, double decay,
                      const tally_real *w, tally_real *g)
{
    tally_stretches stretches = tally_stretches_of(layout, s, decay, 0);
    tally_stretch p;

    while (decay > 0 && tally_stretches_next(&stretches, &p))
        for (size_t i = p.first; i < p.end && p.l2 > 0; i++)
            g[i] += p.l2 * w[i];
}
