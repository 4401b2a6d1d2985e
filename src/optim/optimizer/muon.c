/* muon.c — Muon: momentum orthogonalized by Newton-Schulz iteration.
 *
 *     m <- beta m + g,   u = g + beta m                 (u = m with nesterov=false)
 *     X <- u / ||u||,    five times  X <- a X + b (X X') X + c (X X')^2 X
 *     w <- w - rate (sqrt(max(1, rows / columns)) X + decay w)
 *
 * Jordan et al., Muon: An Optimizer for Hidden Layers in Neural Networks, 2024;
 * arXiv:2502.16982 for decay.  The iteration brings all singular values near 1 (to
 * between 0.7 and 1.2) with only matrix multiplications.  Every tensor is a matrix of
 * shape[0] rows; a bias is a single column, whereas the authors leave such tensors to
 * Adam.
 *
 * The matrices are distributed over the ranks: each orthogonalizes some and sends them
 * to the others.  State: 1 vector.  Not elementwise: it needs whole matrices. */

#include "base/allocation.h"
#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/dot.h"
#include "optim/optimizer/rule.h"

#include <stdlib.h>
#include <tgmath.h>

typedef struct muon {
    double beta, decay;
    bool nesterov;
    uint64_t rounds;
} muon;

static const tally_option options[] = {
    TALLY_OPTION(REAL, muon, beta, "0.95", "[0, 1)", "momentum factor"),
    TALLY_OPTION(FLAG, muon, nesterov, "true", NULL, "use Nesterov momentum"),
    TALLY_OPTION(COUNT, muon, rounds, "5", "[1, 100]", "Newton-Schulz iterations"),
    TALLY_OPTION(REAL, muon, decay, "0", "[0, inf)", "decoupled weight decay"),
    TALLY_END};

/* r->inner.  The short side of a matrix is the smaller of its dimensions. */
typedef struct workspace {
    tally_arena memory;       /* owns the arrays */
    tally_real *x;            /* the matrices, in the layout of the weights */
    tally_real *next;         /* the size of the largest one */
    tally_real *gram, *cubed; /* each the square of the largest short side */
    tally_span *spans;        /* of the tensors */
} workspace;

static size_t rows_of(const tally_tensor *t)
{
    return t->shape[0];
}

static size_t columns_of(const tally_tensor *t)
{
    return t->span.count / t->shape[0];
}

static size_t short_side(const tally_tensor *t)
{
    return rows_of(t) < columns_of(t) ? rows_of(t) : columns_of(t);
}

static void close(tally_rule *r)
{
    workspace *x = r->inner;

    if (x) tally_arena_free(&x->memory);
    free(x);
}

static tally_status open(tally_rule *r)
{
    const tally_layout *layout = r->layout;
    size_t longest = 0, side = 0;
    workspace *x = r->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for optimizer muon");
    x->spans = tally_arena_allocate(&x->memory, layout->count, sizeof *x->spans);
    for (size_t k = 0; k < layout->count && x->spans; k++) {
        const tally_tensor *t = &layout->tensors[k];

        x->spans[k] = t->span;
        longest = tally_max(longest, t->span.count);
        side = tally_max(side, short_side(t));
    }
    x->x = tally_arena_allocate(&x->memory, layout->length, sizeof *x->x);
    x->next = tally_arena_allocate(&x->memory, longest, sizeof *x->next);
    x->gram = tally_arena_allocate(&x->memory, side * side, sizeof *x->gram);
    x->cubed = tally_arena_allocate(&x->memory, side * side, sizeof *x->cubed);
    return tally_arena_check(&x->memory, "the matrices of optimizer muon");
}

/* next <- a x + (b G + c G^2) x with G = x x', or the same from the right with x' x. */
static void iterate(const tally_tensor *t, const workspace *r, const tally_real *x)
{
    static const tally_real a = (tally_real)3.4445, b = (tally_real)-4.7750,
                            c = (tally_real)2.0315;
    const size_t rows = rows_of(t), columns = columns_of(t), side = short_side(t);
    const tally_product square = {side, side, side};

    if (rows <= columns)
        tally_gemm_nt((tally_product){side, side, columns}, x, x, false, r->gram);
    else
        tally_gemm_tn((tally_product){side, side, rows}, x, x, false, r->gram);
    tally_gemm_nn(square, r->gram, r->gram, false, r->cubed);
    for (size_t i = 0; i < side * side; i++)
        r->gram[i] = b * r->gram[i] + c * r->cubed[i];
    for (size_t i = 0; i < t->span.count; i++)
        r->next[i] = a * x[i];
    if (rows <= columns)
        tally_gemm_nn((tally_product){rows, columns, side}, r->gram, x, true, r->next);
    else
        tally_gemm_nn((tally_product){rows, columns, side}, x, r->gram, true, r->next);
}

/* One work item for the ranks: matrix k. */
static tally_status orthogonalize(void *of, size_t k)
{
    const tally_rule *r = of;
    const muon *o = r->options;
    const workspace *inner = r->inner;
    const tally_tensor *t = &r->layout->tensors[k];
    tally_real *x = inner->x + t->span.first;
    double norm = sqrt(tally_dot(x, x, t->span.count));
    const tally_real scale = (tally_real)(norm > 0 ? 1 / norm : 0);

    for (size_t i = 0; i < t->span.count; i++)
        x[i] *= scale;
    for (uint64_t n = 0; n < o->rounds; n++) {
        iterate(t, inner, x);
        for (size_t i = 0; i < t->span.count; i++)
            x[i] = inner->next[i];
    }
    return TALLY_OK;
}

static void update_momentum(const tally_rule *r, const tally_real *restrict g)
{
    const muon *o = r->options;
    const tally_real beta = (tally_real)o->beta;
    tally_real *restrict m = r->state.at[0], *restrict u = ((workspace *)r->inner)->x;

    for (size_t i = 0; i < r->layout->length; i++) {
        m[i] = beta * m[i] + g[i];
        u[i] = o->nesterov ? g[i] + beta * m[i] : m[i];
    }
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const muon *o = r->options;
    const tally_layout *layout = r->layout;
    const workspace *inner = r->inner;
    const tally_oracle *all = t->oracle;

    (void)s;
    update_momentum(r, agreed.values);
    if (all)
        TALLY_TRY(all->deal(all->context, orthogonalize, r, layout->count, inner->spans,
                            inner->x));
    for (size_t k = 0; k < layout->count; k++) {
        const tally_tensor *x = &layout->tensors[k];
        double aspect = (double)rows_of(x) / (double)columns_of(x);
        const tally_real step = (tally_real)(t->rate * sqrt(aspect > 1 ? aspect : 1));
        const tally_real shrink = x->decays ? (tally_real)(t->rate * o->decay) : 0;

        if (!all) TALLY_TRY(orthogonalize(r, k));
        for (size_t i = x->span.first; i < x->span.first + x->span.count; i++)
            w[i] -= shrink * w[i] + step * inner->x[i];
    }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_muon = {
    .about = {.name = "muon",
              .brief =
                  "Muon: orthogonalized momentum, computed in parallel over the ranks", .paper = "arXiv:2502.16982",
              .options = options,
              .options_size = sizeof(muon),
              .slots = slots,
              .brings = "rate=0.02\n"
                        "provides layerwise_update"},
    .whole = true,
    .open = open,
    .apply = apply,
    .close = close,
};
