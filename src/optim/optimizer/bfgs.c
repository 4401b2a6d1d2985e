/* bfgs.c — BFGS: quasi-Newton with a dense inverse Hessian.
 *
 *     H <- (I - s y' / <s, y>) H (I - y s' / <s, y>) + s s' / <s, y>
 *     w <- w - t H g,  t by a line search: quasi_newton.c
 *
 * Broyden, Fletcher, Goldfarb and Shanno, 1970; Nocedal and Wright, Numerical
 * Optimization, 2006, equations 6.17 and 6.20 (H starts as <s, y> / <y, y>).  A pair is
 * used if <s, y> > 1e-10.
 * State: H, the number of weights squared; for small models. */

#include "kernels/vector/dot.h"
#include "kernels/vector/ranges.h"
#include "optim/optimizer/dense.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>

static const tally_option options[] = {TALLY_QUASI_NEWTON_OPTIONS, TALLY_END};

/* H <- H + own s s' - cross (s (Hy)' + (Hy) s') */
typedef struct rank_two {
    const tally_rule *r;
    const tally_real *s, *hy;
    tally_real own, cross;
} rank_two;

static void update_rows(const void *context, size_t first, size_t end)
{
    const rank_two u = *(const rank_two *)context;
    const size_t n = u.r->layout->length;

    for (size_t i = first; i < end; i++) {
        tally_real *restrict h = tally_dense_row(u.r, i);
        const tally_real of_s = u.own * u.s[i] - u.cross * u.hy[i],
                         of_hy = u.cross * u.s[i];

        for (size_t j = 0; j < n; j++)
            h[j] += of_s * u.s[j] - of_hy * u.hy[j];
    }
}

static void update(tally_rule *r, const tally_real *restrict s,
                   const tally_real *restrict y, tally_real *restrict hy)
{
    size_t n = r->layout->length;
    double *pairs = r->state.at[0], sy = tally_dot(s, y, n);

    if (!(sy > 1e-10)) return;
    if (*pairs < 1) tally_dense_scale(r, sy / tally_dot(y, y, n));
    tally_dense_times(r, 1, y, hy);
    const tally_real cross = (tally_real)(1 / sy);
    const tally_real own = (tally_real)((1 + tally_dot(y, hy, n) / sy) / sy);

    tally_share_range(n, n, update_rows, &(rank_two){r, s, hy, own, cross});
    *pairs += 1;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    (void)s;
    return tally_quasi_newton_apply(
        r, t, &(tally_curvature){tally_dense_direction, update}, agreed.values, w);
}

const tally_rule_ops tally_rule_bfgs = {
    .about =
        {.name = "bfgs",
                .brief =
             "BFGS: quasi-Newton with a dense inverse Hessian, for small models", //
         .paper = "Nocedal and Wright 2006",
                .options = options,
                .options_size = sizeof(tally_quasi_newton),
                .slots = tally_dense_slots,
                .brings = "rate=1"},
    .whole = true,
    .asks = true,
    .open = tally_dense_open,
    .apply = apply,
    .close = tally_quasi_newton_close,
};
