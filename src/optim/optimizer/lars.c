/* lars.c — LARS: momentum SGD with a learning rate per tensor.
 *
 *     local <- trust ||w|| / (||g|| + decay ||w||)       of each tensor
 *     m     <- beta m + rate local (g + decay w)
 *     w     <- w - m
 *
 * You, Gitman and Ginsburg, Large Batch Training of Convolutional Networks, 2017,
 * arXiv:1708.03888, Algorithm 1.  The ratio keeps the update proportional to the
 * weights at any batch size.  For tensors without weight decay (biases, scales), and
 * where w or g is 0, local is `free`; the authors' code also excludes those tensors.
 * State: 1 vector.  Not elementwise: it needs the norms of whole tensors. */

#include "kernels/vector/dot.h"
#include "optim/optimizer/rule.h"

#include <math.h>
#include <stddef.h>

typedef struct lars {
    double beta, trust, decay, free;
} lars;

static const tally_option options[] = {
    TALLY_OPTION(REAL, lars, beta, "0.9", "[0, 1)", "momentum factor"),
    TALLY_OPTION(REAL, lars, trust, "0.001", "(0, inf)",
                 "trust coefficient: update norm / weight norm at learning rate 1"),
    TALLY_OPTION(REAL, lars, decay, "0.0001", "[0, inf)",
                 "weight decay, added to the gradient before the trust ratio"),
    TALLY_OPTION(REAL, lars, free, "0.01", "[0, inf)",
                 "learning-rate factor for tensors without weight decay"),
    TALLY_END};

static double local_rate(const lars *o, const tally_tensor *x, const tally_real *g,
                         const tally_real *w)
{
    double w_norm = sqrt(tally_long_dot(w, w, x->span.count));
    double g_norm = sqrt(tally_long_dot(g, g, x->span.count)) + o->decay * w_norm;

    return x->decays && w_norm > 0 && g_norm > 0 ? o->trust * w_norm / g_norm : o->free;
}

/* Within one tensor, whose local learning rate t has. */
static tally_status move(tally_rule *r, const tally_step *t, tally_span s,
                         tally_real *w, tally_view agreed)
{
    const lars *o = r->options;
    const tally_real beta = (tally_real)o->beta, rate = (tally_real)t->rate;
    const tally_real decay =
        tally_layout_tensor(r->layout, s.first)->decays ? (tally_real)o->decay : 0;
    const tally_real *restrict g = agreed.values;
    tally_real *restrict m = r->state.at[0], *restrict to = w;

    for (size_t i = s.first; i < s.first + s.count; i++) {
        m[i] = beta * m[i] + rate * (g[i] + decay * to[i]);
        to[i] -= m[i];
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    (void)s;
    for (size_t k = 0; k < r->layout->count; k++) {
        const tally_tensor *x = &r->layout->tensors[k];
        const size_t first = x->span.first;
        const tally_step local = {
            .rate =
                t->rate * local_rate(r->options, x, agreed.values + first, w + first)};

        TALLY_TRY(tally_rule_share(move, r, &local, x->span, w, agreed));
    }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_lars = {
    .about =
        {.name = "lars",
                .brief =
             "LARS: momentum SGD with layer-wise trust ratios, for large batches", //
         .paper = "arXiv:1708.03888",
                .options = options,
                .options_size = sizeof(lars),
                .slots = slots,
                .brings = "rate=10\nprovides derived_rate summed_momentum\n"
                   "provides layerwise_update"},
    .whole = true,
    .apply = apply,
};
