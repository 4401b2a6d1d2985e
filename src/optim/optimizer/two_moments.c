/* two_moments.c — the Adam update.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     v <- beta2 v + (1 - beta2) g^2
 *     w <- w - rate decay w - rate / (1 - beta1^t) m / (sqrt(v / (1 - beta2^t)) + eps)
 *
 * Kingma and Ba, Adam: A Method for Stochastic Optimization, 2015, arXiv:1412.6980,
 * Algorithm 1.  Both bias corrections are computed in double, once per call, from the
 * step number; one pass over g, m, v and w.
 *
 * With nu < 1, nu m / (1 - beta1^t) + (1 - nu) g replaces the corrected first moment.  Ma and
 * Yarats, Quasi-hyperbolic Momentum and Adam for Deep Learning, 2019, arXiv:1810.06801, with
 * nu2 = 1. */

#include "optim/optimizer/two_moments.h"

#include "kernels/machine/subnormals.h"
#include "kernels/vector/elementary.h"
#include "kernels/vector/prefetch.h"
#include "optim/optimizer/decay.h"

#include <tgmath.h>

const tally_slot tally_two_moments_slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

tally_two_moments_weights tally_two_moments_weights_of(const tally_two_moments *o,
                                                       const tally_step *t)
{
    double number = (double)t->number;

    return (tally_two_moments_weights){
        .beta1 = (tally_real)o->beta1,
        .rest1 = (tally_real)(1 - o->beta1),
        .beta2 = (tally_real)o->beta2,
        .rest2 = (tally_real)(1 - o->beta2),
        .epsilon = (tally_real)o->epsilon,
        .step = (tally_real)(t->rate / (1 - tally_math_pow(o->beta1, number))),
        .root = (tally_real)(1 / sqrt(1 - tally_math_pow(o->beta2, number))),
    };
}

/* direct: the step size of the current gradient. */
static inline void move_values(tally_stretch p, tally_two_moments_weights a,
                               tally_real direct, size_t count,
                               const tally_real *restrict g, tally_real *restrict m,
                               tally_real *restrict v, tally_real *restrict w)
{
    for (size_t i = 0; i < count; i++) {
        tally_real gradient = g[i] + p.l2 * w[i];

        m[i] = a.beta1 * m[i] + a.rest1 * gradient;
        v[i] = a.beta2 * v[i] + a.rest2 * gradient * gradient;
        w[i] -= p.shrink * w[i] +
                (a.step * m[i] + direct * gradient) / (sqrt(v[i]) * a.root + a.epsilon);
    }
}

/* Roots and divisions fill the CPU's window of instructions, so it does not load far enough ahead
 * by itself. */
static void move(const tally_stretch *stretch, tally_two_moments_weights a,
                 tally_real direct, const tally_real *g, tally_real *const *mv,
                 tally_real *w)
{
    enum { LINE = 64 / sizeof *w, BLOCK = 4 * LINE, AHEAD = 32 * LINE };

    const tally_stretch p = *stretch;
    tally_real *m = mv[0], *v = mv[1];
    size_t i = p.first;

    for (; i + AHEAD + BLOCK <= p.end; i += BLOCK) {
        for (size_t k = i + AHEAD; k < i + AHEAD + BLOCK; k += LINE) {
            __builtin_prefetch(g + k);
            __builtin_prefetch(m + k);
            __builtin_prefetch(v + k);
            tally_prefetch_for_write(w + k);
        }
        move_values(p, a, direct, BLOCK, g + i, m + i, v + i, w + i);
    }
    move_values(p, a, direct, p.end - i, g + i, m + i, v + i, w + i);
}

tally_status tally_two_moments_apply(tally_rule *r, const tally_step *t, tally_span s,
                                     tally_real *w, tally_view agreed)
{
    const tally_two_moments *o = r->options;
    tally_stretches all =
        tally_stretches_of(r->layout, s, o->l2 > 0 ? o->l2 : 0, t->rate * o->decay);
    tally_real *const mv[] = {r->state.at[0], r->state.at[1]};
    tally_two_moments_weights a = tally_two_moments_weights_of(o, t);
    const double nu = o->nu > 0 ? o->nu : 1;
    const unsigned mode = tally_subnormals_flush();
    tally_stretch p;

    a.step *= (tally_real)nu;
    while (tally_stretches_next(&all, &p))
        move(&p, a, (tally_real)((1 - nu) * t->rate), agreed.values, mv, w);
    tally_subnormals_restore(mode);
    return TALLY_OK;
}
