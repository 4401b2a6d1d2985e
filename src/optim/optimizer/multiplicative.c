/* multiplicative.c — the multiplicative update that Madam and its variants share.
 *
 *     v <- beta v + (1 - beta) g^2
 *     h <- clip(g / sqrt(v / (1 - beta^t)), -clip, clip),    0 where v is 0
 *     most = bound sqrt(mean of w_0^2)                       of each tensor
 *
 * Bernstein, Zhao, Meister, Liu, Anandkumar and Yue, Learning Compositional Functions
 * via Multiplicative Weight Updates, 2020, arXiv:2006.14560, Algorithm 1.
 * Multiplication cannot move a weight from 0 or change its sign, so zeros get a
 * magnitude before the first step. */

#include "optim/optimizer/multiplicative.h"

#include "kernels/vector/dot.h"
#include "kernels/vector/elementary.h"
#include "kernels/vector/lanes.h"

#include <tgmath.h>

tally_status tally_multiplicative_start(tally_rule *r, tally_real *w)
{
    const tally_multiplicative *o = r->options;
    const tally_layout *layout = r->layout;
    tally_real *most = r->state.at[1];

    for (size_t k = 0; k < layout->count; k++) {
        tally_span s = layout->tensors[k].span;
        tally_real *x = w + s.first;

        /* Signs alternate within a tensor, whose offset differs in a pipeline stage. */
        for (size_t i = 0; i < s.count; i++)
            if (!(x[i] < 0 || x[i] > 0))
                x[i] = (tally_real)(i % 2 ? -o->zeros : o->zeros);
        double square = tally_dot(x, x, s.count);

        most[k] = (tally_real)(o->bound * sqrt(square / (double)s.count));
    }
    return TALLY_OK;
}

typedef struct coefficients {
    tally_real keep, rest, root, clip;
} coefficients;

static void normalise(size_t n, coefficients a, const tally_real *restrict g,
                      tally_real *restrict v, tally_real *restrict h)
{
    for (size_t i = 0; i < n; i++) {
        v[i] = a.keep * v[i] + a.rest * g[i] * g[i];
        tally_real size = sqrt(v[i]) * a.root;
        tally_real x = g[i] / (size > 0 ? size : 1);

        x = x > a.clip ? a.clip : x;
        h[i] = x < -a.clip ? -a.clip : x;
    }
}

void tally_multiplicative_walk(tally_rule *r, const tally_step *t, tally_span s,
                               const tally_real *g, tally_real *w,
                               void (*move)(tally_rule *r, const tally_step *t,
                                            tally_multiplicative_piece *p,
                                            tally_real *w))
{
    const tally_multiplicative *o = r->options;
    const tally_real *most = r->state.at[1];
    tally_real *v = r->state.at[0];
    coefficients a = {
        (tally_real)o->beta, (tally_real)(1 - o->beta),
        (tally_real)(1 / sqrt(1 - tally_math_pow(o->beta, (double)t->number))),
        (tally_real)o->clip};
    tally_multiplicative_piece p;
    size_t end = s.first + s.count;

    for (p.first = s.first; p.first < end; p.first += p.count) {
        const tally_tensor *of = tally_layout_tensor(r->layout, p.first);
        size_t past = of->span.first + of->span.count, left;

        left = (past < end ? past : end) - p.first;
        p.count = left < TALLY_MULTIPLICATIVE_BLOCK ? left : TALLY_MULTIPLICATIVE_BLOCK;
        p.most = most[of - r->layout->tensors];
        normalise(p.count, a, g + p.first, v + p.first, p.h);
        move(r, t, &p, w);
    }
}

void tally_multiplicative_scale(const tally_multiplicative_piece *p, tally_real *w)
{
    for (size_t i = 0; i < p->count; i += TALLY_LANES) {
        size_t left = p->count - i;
        tally_lanes x = tally_lanes_load(w + p->first + i, left);
        tally_lanes h = tally_lanes_load(p->h + i, left);

        x *= tally_lanes_exp(tally_lanes_choose(x < 0, h, -h));
        x = tally_lanes_choose(x > p->most, p->most + 0 * x, x);
        x = tally_lanes_choose(x < -p->most, -p->most + 0 * x, x);
        tally_lanes_store(x, w + p->first + i, left);
    }
}
