/* swats.c — SWATS: starts with Adam and switches to momentum SGD.
 *
 *     p   <- Adam's step;  w <- w + p
 *     c   <- <p, p> / -<p, g>           the rate at which SGD would go as far along p
 *     l   <- beta2 l + (1 - beta2) c
 *     when c is within `close` of l / (1 - beta2^t), t > 1, that rate is L; from then on
 *     m <- beta1 m + g,  w <- w - (1 - beta1) L m
 *
 * Keskar and Socher, Improving Generalization Performance by Switching from Adam to
 * SGD, 2017, arXiv:1712.07628, Algorithm 1.  Departures: L must be above 0, and it is
 * kept as a multiple of the rate at the switch, so that a schedule still applies.
 * With mini-batches c is noisy, and comes within the paper's 1e-9 of its mean only after
 * very many steps; by default the tolerance is therefore relative to that mean.
 * State: 2 vectors and 2 numbers, of which "sgd" is 0 before the switch.  Not
 * elementwise: its dot products span all weights. */

#include "kernels/vector/dot.h"
#include "kernels/vector/elementary.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <string.h>
#include <tgmath.h>

typedef struct swats {
    tally_two_moments adam; /* must be first */
    double close, relative;
} swats;

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_OPTION(REAL, tally_two_moments, epsilon, "1e-9", "(0, inf)",
                 "added to the denominator, before bias correction"),
    TALLY_OPTION(REAL, swats, close, NULL, "(0, inf)",
                 "absolute tolerance of the test that switches from Adam to SGD, "
                 "instead of relative; the paper's is 1e-9"),
    TALLY_OPTION(REAL, swats, relative, "0.1", "(0, inf)",
                 "tolerance of that test as a share of the learning rate found"),
    TALLY_END,
};

enum { MEAN, SQUARE, RATE, SGD, BLOCK = 256 };

static const tally_slot slots[] = {
    {"m",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"rate", TALLY_SHARED, TALLY_ONCE       },
    {"sgd",  TALLY_SHARED, TALLY_ONCE       },
    TALLY_END
};

/* p <- Adam's update for n weights; all arrays start at the same index. */
static void step_of(size_t n, tally_two_moments_weights a, const tally_real *restrict g,
                    tally_real *restrict m, tally_real *restrict v,
                    tally_real *restrict p)
{
    for (size_t i = 0; i < n; i++) {
        m[i] = a.beta1 * m[i] + a.rest1 * g[i];
        v[i] = a.beta2 * v[i] + a.rest2 * g[i] * g[i];
        p[i] = -a.step * m[i] / (sqrt(v[i]) + a.epsilon);
    }
}

/* Blocks are shared in groups, whose sums are added in order. */
typedef struct adam_job {
    const tally_rule *r;
    tally_two_moments_weights a;
    const tally_real *g;
    tally_real *w;
    size_t blocks, groups;
    double *size, *slope; /* of each group: <p, p> and <p, g> */
} adam_job;

static void move_groups(const void *context, size_t first, size_t end)
{
    const adam_job j = *(const adam_job *)context;
    tally_real *m = j.r->state.at[MEAN], *v = j.r->state.at[SQUARE], p[BLOCK];

    for (size_t k = first; k < end; k++) {
        double size = 0, slope = 0;

        for (size_t b = j.blocks * k / j.groups; b < j.blocks * (k + 1) / j.groups;
             b++) {
            const size_t at = b * BLOCK, left = j.r->layout->length - at,
                         n = left < BLOCK ? left : BLOCK;

            step_of(n, j.a, j.g + at, m + at, v + at, p);
            size += tally_dot(p, p, n);
            slope += tally_dot(p, j.g + at, n);
            for (size_t i = 0; i < n; i++)
                j.w[at + i] += p[i];
        }
        j.size[k] = size;
        j.slope[k] = slope;
    }
}

/* Takes Adam's step and returns the SGD learning rate c; 0 if it is undefined. */
static double move_as_adam(tally_rule *r, const tally_step *t, const tally_real *g,
                           tally_real *w)
{
    const swats *o = r->options;
    const size_t blocks = (r->layout->length + BLOCK - 1) / BLOCK,
                 groups = tally_sum_blocks(blocks, BLOCK);
    double sizes[TALLY_SUM_BLOCKS_MOST], slopes[TALLY_SUM_BLOCKS_MOST];
    double number = (double)t->number, size = 0, slope = 0;
    double root = sqrt(1 - tally_math_pow(o->adam.beta2, number));
    /* The bias correction of v is part of the learning rate. */
    const tally_two_moments_weights a = tally_two_moments_weights_of(
        &o->adam, &(tally_step){.number = t->number, .rate = t->rate * root});

    tally_share_range(groups, r->layout->length / groups, move_groups,
                      &(adam_job){r, a, g, w, blocks, groups, sizes, slopes});
    for (size_t k = 0; k < groups; k++) {
        size += sizes[k];
        slope += slopes[k];
    }
    return slope < 0 || slope > 0 ? -size / slope : 0;
}

static void consider_switch(tally_rule *r, const tally_step *t, double rate)
{
    const swats *o = r->options;
    double *mean = r->state.at[RATE], *sgd = r->state.at[SGD];

    *mean = o->adam.beta2 * *mean + (1 - o->adam.beta2) * rate;
    double corrected = *mean / (1 - tally_math_pow(o->adam.beta2, (double)t->number));
    const bool is_relative = isnan(o->close);
    const double tolerance = is_relative ? o->relative * corrected : o->close;

    /* A relative test waits for the momentum to build up, during which c drifts. */
    if ((double)t->number < (is_relative ? 2 / (1 - o->adam.beta1) : 2)) return;
    if (!(fabs(corrected - rate) < tolerance) || corrected <= 0) return;
    *sgd = corrected / t->rate;
    memset(r->state.at[MEAN], 0, r->state.bytes[MEAN]);
}

static tally_status move_as_sgd(tally_rule *r, const tally_step *t, tally_span s,
                                tally_real *w, tally_view agreed)
{
    const tally_real *restrict g = agreed.values;
    const swats *o = r->options;
    const double times = *(const double *)r->state.at[SGD];
    const tally_real beta = (tally_real)o->adam.beta1;
    const tally_real step = (tally_real)((1 - o->adam.beta1) * times * t->rate);
    tally_real *restrict m = r->state.at[MEAN];

    for (size_t i = s.first; i < s.first + s.count; i++) {
        m[i] = beta * m[i] + g[i];
        w[i] -= step * m[i];
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    if (*(const double *)r->state.at[SGD] > 0)
        return tally_rule_share(move_as_sgd, r, t, s, w, agreed);
    double rate = move_as_adam(r, t, agreed.values, w);
    if (t->rate > 0 && (rate < 0 || rate > 0)) consider_switch(r, t, rate);
    return TALLY_OK;
}

const tally_rule_ops tally_rule_swats = {
    .about =
        {.name = "swats",
                .brief = "SWATS: starts with Adam, then switches to momentum SGD",
                .paper = "arXiv:1712.07628",
                .options = options,
                .options_size = sizeof(swats),
                .slots = slots,
                .brings =
             "rate=0.001\nif .close ignores rule.relative: when close is set\nprovides derived_rate adam_steps ends_as_sgd"},
    .whole = true,
    .apply = apply,
};
