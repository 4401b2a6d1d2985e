/* lamb.c — LAMB: Adam with a trust ratio per tensor.
 *
 *     m, v  as in two_moments.c
 *     u     <- m^ / (sqrt(v^) + epsilon) + decay w
 *     w     <- w - rate ||w|| / ||u|| u                 norms of each tensor
 *
 * You, Li, Reddi, Hseu, Kumar, Bhojanapalli, Song, Demmel, Keutzer and Hsieh, Large
 * Batch Optimization for Deep Learning: Training BERT in 76 minutes, 2019,
 * arXiv:1904.00962, Algorithm 2 with phi(z) = z.  For tensors without weight decay
 * (biases, scales), and where w or u is 0, the ratio is 1, as in the authors' code.
 * State: 2 vectors.  Not elementwise: it needs the norms of whole tensors.  u is
 * computed twice, for its norm and for the step, which is cheaper than storing it. */

#include "kernels/vector/dot.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <tgmath.h>

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_OPTION(REAL, tally_two_moments, epsilon, "1e-6", "(0, inf)",
                 "added to the denominator for numerical stability"),
    TALLY_OPTION(REAL, tally_two_moments, decay, "0.01", "[0, inf)",
                 "weight decay, added to the update before the trust ratio"),
    TALLY_END,
};

enum { BLOCK = 256 };

/* A block of a tensor; all pointers start at its first weight. */
typedef struct part {
    size_t n;
    const tally_real *m, *v, *w;
    tally_real decay;
} part;

static void direction(const part *p, const tally_two_moments_weights *a,
                      tally_real *restrict u)
{
    const tally_real *restrict m = p->m, *restrict v = p->v, *restrict w = p->w;

    for (size_t i = 0; i < p->n; i++)
        u[i] = a->step * m[i] / (sqrt(v[i]) * a->root + a->epsilon) + p->decay * w[i];
}

static void update_moments(size_t n, const tally_two_moments_weights *a,
                           const tally_real *restrict g, tally_real *restrict m,
                           tally_real *restrict v)
{
    for (size_t i = 0; i < n; i++) {
        m[i] = a->beta1 * m[i] + a->rest1 * g[i];
        v[i] = a->beta2 * v[i] + a->rest2 * g[i] * g[i];
    }
}

/* The n-th block of a tensor. */
static part part_of(const tally_rule *r, const tally_tensor *x, size_t n,
                    const tally_real *w)
{
    const tally_two_moments *o = r->options;
    size_t first = x->span.first + n * BLOCK, left = x->span.count - n * BLOCK;

    return (part){.n = left < BLOCK ? left : BLOCK,
                  .m = (const tally_real *)r->state.at[0] + first,
                  .v = (const tally_real *)r->state.at[1] + first,
                  .w = w + first,
                  .decay = x->decays ? (tally_real)o->decay : 0};
}

/* One tensor; its blocks are shared in groups, whose sums are added in order. */
typedef struct tensor_job {
    const tally_rule *r;
    const tally_two_moments_weights *a;
    const tally_tensor *x;
    const tally_real *g;
    tally_real *w, rate;
    size_t blocks, groups;
    double (*squares)[2]; /* of w and of the direction */
} tensor_job;

static void update_groups(const void *context, size_t first, size_t end)
{
    const tensor_job *j = context;
    tally_real *m = j->r->state.at[0], *v = j->r->state.at[1], u[BLOCK];

    for (size_t k = first; k < end; k++) {
        double w_squares = 0, u_squares = 0;

        for (size_t n = j->blocks * k / j->groups; n < j->blocks * (k + 1) / j->groups;
             n++) {
            const part p = part_of(j->r, j->x, n, j->w);
            const size_t at = j->x->span.first + n * BLOCK;

            update_moments(p.n, j->a, j->g + at, m + at, v + at);
            if (!j->x->decays) continue;
            direction(&p, j->a, u);
            w_squares += tally_dot(p.w, p.w, p.n);
            u_squares += tally_dot(u, u, p.n);
        }
        j->squares[k][0] = w_squares;
        j->squares[k][1] = u_squares;
    }
}

static void move_blocks(const void *context, size_t first, size_t end)
{
    const tensor_job j = *(const tensor_job *)context;
    tally_real u[BLOCK];

    for (size_t n = first; n < end; n++) {
        const part p = part_of(j.r, j.x, n, j.w);

        direction(&p, j.a, u);
        for (size_t i = 0; i < p.n; i++)
            j.w[j.x->span.first + n * BLOCK + i] -= j.rate * u[i];
    }
}

static void move(tensor_job j, double rate)
{
    double squares[TALLY_SUM_BLOCKS_MOST][2], w_squares = 0, u_squares = 0;

    j.blocks = (j.x->span.count + BLOCK - 1) / BLOCK;
    j.groups = tally_sum_blocks(j.blocks, BLOCK);
    j.squares = squares;
    tally_share_range(j.groups, j.x->span.count / j.groups, update_groups, &j);
    for (size_t k = 0; k < j.groups; k++) {
        w_squares += squares[k][0];
        u_squares += squares[k][1];
    }
    if (w_squares > 0 && u_squares > 0) rate *= sqrt(w_squares / u_squares);
    j.rate = (tally_real)rate;
    tally_share_range(j.blocks, BLOCK, move_blocks, &j);
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const tally_step unit = {.number = t->number, .rate = 1};
    tally_two_moments_weights a = tally_two_moments_weights_of(r->options, &unit);

    (void)s;
    for (size_t k = 0; k < r->layout->count; k++)
        move((tensor_job){r, &a, &r->layout->tensors[k], agreed.values, w}, t->rate);
    return TALLY_OK;
}

const tally_rule_ops tally_rule_lamb = {
    .about = {.name = "lamb",
              .brief = "LAMB: Adam with layer-wise trust ratios, for large batches",
              .paper = "arXiv:1904.00962",
              .options = options,
              .options_size = sizeof(tally_two_moments),
              .slots = tally_two_moments_slots,
              .brings = "rate=0.01\nprovides derived_rate\n"
                        "provides layerwise_update"},
    .whole = true,
    .apply = apply,
};
