/* muon.c — Muon: momentum orthogonalized by Newton-Schulz iteration.
 *
 *     m <- beta m + g,   u = g + beta m                 (u = m with nesterov=false)
 *     X <- u / ||u||,    five times  X <- a X + b (X X') X + c (X X')^2 X
 *     w <- w - rate (sqrt(max(1, rows / columns)) X + decay w)
 *
 * Jordan et al., Muon: An Optimizer for Hidden Layers in Neural Networks, 2024;
 * arXiv:2502.16982 for decay.  The iteration brings all singular values near 1 (to
 * between 0.7 and 1.2) with only matrix multiplications.  A tensor is a matrix of shape[0]
 * rows.  As the authors advise, embeddings, the output layer, biases and gains are left to
 * AdamW, at a fraction of the learning rate.  With tensors=all they are orthogonalized too,
 * a bias as a single column.
 *
 * The matrices are distributed over the ranks: each orthogonalizes some and sends them
 * to the others, unless computing all is faster than the link.  Under gather:form=owner the
 * exchange does that, and keeps the momentum of the matrices (muon.h).
 *
 * signs=true is for the majority vote (SignMuon, arXiv:2605.16311).  Each rank has its own m, and sends
 * the sign of its own X, or of u for the other tensors.  The voted signs are scaled to the norm of X.
 * Orthogonalizing after the vote instead trained no better than Signum.
 *
 * Departures: the iteration is not in bfloat16, and signs=true has step sizes of our own.
 *
 * State: 2 vectors; 1 with tensors=all or signs.  Not elementwise: it needs whole matrices. */

#include "optim/optimizer/muon.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "kernels/gemm/blas_buffers.h"
#include "kernels/linalg/newton_schulz.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/signs.h"
#include "optim/optimizer/two_moments.h"

#include <stdlib.h>
#include <string.h>
#include <tgmath.h>

typedef struct muon {
    double beta, decay;
    bool nesterov, signs;
    uint64_t rounds;
    int tensors;
    char *output;
    double adamw_ratio, beta1, beta2, epsilon;
} muon;

enum { HIDDEN, ALL };

static const tally_option options[] = {
    TALLY_OPTION(REAL, muon, beta, "0.95", "[0, 1)", "momentum factor"),
    TALLY_OPTION(FLAG, muon, nesterov, "true", NULL, "use Nesterov momentum"),
    TALLY_OPTION(COUNT, muon, rounds, "5", "[1, 100]", "Newton-Schulz iterations"),
    TALLY_OPTION(REAL, muon, decay, "0", "[0, inf)", "decoupled weight decay"),
    TALLY_OPTION(
        CHOICE, muon, tensors, "hidden", "hidden|all",
        "what is orthogonalized; hidden leaves embeddings, the output layer, "
        "biases and gains to AdamW; all is the default with a program's own objective"),
    TALLY_OPTION(TEXT, muon, output, NULL, NULL,
                 "name of the output layer, or none; default: the model's last layer "
                 "with weights"),
    TALLY_OPTION(REAL, muon, adamw_ratio, "0.1", "(0, inf)",
                 "AdamW's learning rate divided by Muon's"),
    TALLY_OPTION(REAL, muon, beta1, "0.9", "[0, 1)",
                 "decay rate of AdamW's first moment"),
    TALLY_OPTION(REAL, muon, beta2, "0.95", "[0, 1)",
                 "decay rate of AdamW's second moment"),
    TALLY_OPTION(REAL, muon, epsilon, "1e-10", "(0, inf)",
                 "added to AdamW's denominator"),
    TALLY_OPTION(
        FLAG, muon, signs, "false", NULL,
        "for the vote: each rank orthogonalizes its own momentum and sends the signs; the other tensors take sign steps too"),
    TALLY_END};

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static const tally_slot slots_without_adamw[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static const tally_slot slots_of_voter[] = {
    {"local_m", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    TALLY_END
};

/* r->inner. */
typedef struct workspace {
    muon_matrices matrices;
    tally_arena memory;   /* owns the arrays */
    tally_real *x;        /* the matrices, in the layout of the weights */
    tally_real *scratch;  /* for the iteration on any one of them */
    size_t *tensor;       /* their indices in the layout */
    tally_rule_ops voter; /* r->ops with signs=true */
} workspace;

static size_t rows_of(const tally_tensor *t)
{
    return t->shape[0];
}

static size_t columns_of(const tally_tensor *t)
{
    return t->span.count / t->shape[0];
}

static newton_schulz iteration_of(const tally_rule *r, const tally_tensor *t)
{
    return (newton_schulz){rows_of(t), columns_of(t),
                           ((const muon *)r->options)->rounds};
}

static bool is_matrix(const tally_tensor *t)
{
    return t->kind == TALLY_WEIGHT && t->dimensions > 1;
}

/* Without the name of the output layer, it is taken to be the last matrix. */
static bool is_output(const tally_rule *r, size_t k)
{
    const char *layer = ((const muon *)r->options)->output;
    const tally_tensor *tensors = r->layout->tensors;

    if (layer) {
        const size_t n = strlen(layer);

        return strncmp(tensors[k].name, layer, n) == 0 &&
               (tensors[k].name[n] == '.' || tensors[k].name[n] == '\0');
    }
    while (++k < r->layout->count)
        if (is_matrix(&tensors[k])) return false;
    return true;
}

static bool is_orthogonalized(const tally_rule *r, size_t k)
{
    const tally_tensor *t = &r->layout->tensors[k];

    if (((const muon *)r->options)->tensors == ALL) return true;
    return is_matrix(t) && !strstr(t->name, "embed") && !is_output(r, k);
}

/* Matrix k of the flat vector v. */
static void orthogonalize_in(const tally_rule *r, size_t k, tally_real *v)
{
    const workspace *inner = r->inner;
    const tally_tensor *t = &r->layout->tensors[inner->tensor[k]];

    tally_newton_schulz(iteration_of(r, t), v + t->span.first, inner->scratch);
}

/* One work item for the ranks: matrix k. */
static tally_status orthogonalize(void *of, size_t k)
{
    const tally_rule *r = of;

    orthogonalize_in(r, k, ((const workspace *)r->inner)->x);
    return TALLY_OK;
}

/* u <- the direction that is to be orthogonalized; u may be the gradient. */
static tally_status update_momentum(tally_rule *r, const tally_step *t, tally_span s,
                                    tally_real *u, tally_view agreed)
{
    const muon *o = r->options;
    const tally_real beta = (tally_real)o->beta;
    const bool nesterov = o->nesterov;
    tally_real *restrict m = r->state.at[0];

    (void)t;
    for (size_t i = s.first; i < s.first + s.count; i++) {
        const tally_real g = agreed.values[i];

        m[i] = beta * m[i] + g;
        u[i] = nesterov ? g + beta * m[i] : m[i];
    }
    return TALLY_OK;
}

static tally_status update_matrix(void *rule, size_t k, tally_real *g, tally_real *m)
{
    tally_rule r = *(const tally_rule *)rule;
    const workspace *inner = r.inner;

    r.state.at = (void *[]){m};
    TALLY_TRY(tally_rule_share(update_momentum, &r, NULL, inner->matrices.spans[k], g,
                               (tally_view){.values = g}));
    orthogonalize_in(&r, k, g);
    return TALLY_OK;
}

/* inner->x <- the updates of all matrices. */
static tally_status update_matrices(tally_rule *r, const tally_step *t,
                                    tally_view agreed)
{
    const workspace *inner = r->inner;
    const muon_matrices *all = &inner->matrices;

    for (size_t k = 0; k < all->count; k++) {
        TALLY_TRY(
            tally_rule_share(update_momentum, r, t, all->spans[k], inner->x, agreed));
        if (!t->oracle) TALLY_TRY(orthogonalize(r, k));
    }
    if (!t->oracle || !all->count) return TALLY_OK;
    return t->oracle->deal(t->oracle->context, orthogonalize, r, all->count, all->spans,
                           inner->x);
}

/* Within one tensor; agreed is its orthogonalized update. */
static tally_status move(tally_rule *r, const tally_step *t, tally_span s,
                         tally_real *w, tally_view agreed)
{
    const muon *o = r->options;
    const tally_tensor *x = tally_layout_tensor(r->layout, s.first);
    const double aspect = (double)rows_of(x) / (double)columns_of(x);
    const tally_real step = (tally_real)(t->rate * sqrt(aspect > 1 ? aspect : 1));
    const tally_real shrink = x->decays ? (tally_real)(t->rate * o->decay) : 0;

    for (size_t i = s.first; i < s.first + s.count; i++)
        w[i] -= shrink * w[i] + step * agreed.values[i];
    return TALLY_OK;
}

/* Updates every tensor that is not orthogonalized. */
static tally_status apply_adamw(const tally_rule *r, const tally_step *t, tally_real *w,
                                tally_view agreed)
{
    const muon *o = r->options;
    const workspace *inner = r->inner;
    tally_two_moments moments = {
        .beta1 = o->beta1, .beta2 = o->beta2, .epsilon = o->epsilon, .decay = o->decay};
    tally_rule adamw = {.options = &moments, .layout = r->layout, .state = r->state};
    const tally_step step = {.number = t->number, .rate = t->rate * o->adamw_ratio};

    for (size_t k = 0, first = 0; k <= inner->matrices.count; k++) {
        const size_t end = k < inner->matrices.count ? inner->matrices.spans[k].first
                                                     : r->layout->length;

        if (end > first)
            TALLY_TRY(tally_rule_share(tally_two_moments_apply, &adamw, &step,
                                       (tally_span){first, end - first}, w, agreed));
        if (k < inner->matrices.count) first = end + inner->matrices.spans[k].count;
    }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const workspace *inner = r->inner;
    const muon_matrices *all = &inner->matrices;
    const tally_view updates = {.values = all->is_delegated ? agreed.values : inner->x};

    (void)s;
    if (!all->is_delegated) TALLY_TRY(update_matrices(r, t, agreed));
    for (size_t k = 0; k < all->count; k++)
        TALLY_TRY(tally_rule_share(move, r, t, all->spans[k], w, updates));
    return apply_adamw(r, t, w, agreed);
}

/* ---- signs=true ---- */

static tally_status update_own_momentum(tally_rule *r, const tally_step *t,
                                        tally_span s, tally_real *u, tally_view g)
{
    tally_signs_avoid_subnormals(t->number, ((const muon *)r->options)->beta, s,
                                 r->state.at[0]);
    return update_momentum(r, t, s, u, g);
}

/* Buckets come last first, and a tensor is processed with the one that holds its end. */
static tally_status propose_signs(tally_rule *r, const tally_step *t, tally_span s,
                                  tally_real *g, tally_view *v)
{
    const workspace *inner = r->inner;

    for (size_t k = 0; k < r->layout->count; k++) {
        const tally_tensor *x = &r->layout->tensors[k];
        const size_t end = x->span.first + x->span.count;

        if (end <= s.first || end > s.first + s.count) continue;
        TALLY_TRY(tally_rule_share(update_own_momentum, r, t, x->span, g, *v));
        if (is_orthogonalized(r, k))
            tally_newton_schulz(iteration_of(r, x), g + x->span.first, inner->scratch);
    }
    return TALLY_OK;
}

/* Within one tensor.  An entry of Muon's step has the size 1 / sqrt(columns), and one of Adam's
 * about 0.3. */
static tally_status move_by_signs(tally_rule *r, const tally_step *t, tally_span s,
                                  tally_real *w, tally_view agreed)
{
    const muon *o = r->options;
    const tally_tensor *x = tally_layout_tensor(r->layout, s.first);
    const bool is_hidden = is_orthogonalized(r, (size_t)(x - r->layout->tensors));
    const double rate = t->rate * (is_hidden ? 1 : o->adamw_ratio);
    const double size = is_hidden ? 1 / sqrt((double)columns_of(x)) : 0.3;

    tally_signs_apply(tally_stretches_of(r->layout, s, 0, rate * o->decay), rate * size,
                      &agreed, w);
    return TALLY_OK;
}

static tally_status apply_signs(tally_rule *r, const tally_step *t, tally_span s,
                                tally_real *w, tally_view agreed)
{
    (void)s;
    for (size_t k = 0; k < r->layout->count; k++)
        TALLY_TRY(tally_rule_share(move_by_signs, r, t, r->layout->tensors[k].span, w,
                                   agreed));
    return TALLY_OK;
}

/* ---- open and close ---- */

static void close(tally_rule *r)
{
    workspace *x = r->inner;

    r->ops = &tally_rule_muon;
    if (x) tally_arena_free(&x->memory);
    free(x);
}

/* The family's table has no propose, since a parameter server would refuse one beside shared state. */
static void become_voter(tally_rule *r, tally_rule_ops *voter)
{
    *voter = *r->ops;
    voter->takes_bits = true;
    voter->propose = propose_signs;
    voter->apply = apply_signs;
    r->ops = voter;
}

static tally_status open(tally_rule *r)
{
    const muon *o = r->options;
    const tally_layout *layout = r->layout;
    size_t scratch = 0;
    workspace *x = r->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for optimizer muon");
    TALLY_TRY(blas_buffers_reserve(1));
    x->matrices.update = update_matrix;
    x->matrices.spans =
        tally_arena_allocate(&x->memory, layout->count, sizeof *x->matrices.spans);
    x->tensor = tally_arena_allocate(&x->memory, layout->count, sizeof *x->tensor);
    for (size_t k = 0; k < layout->count && x->matrices.spans && x->tensor; k++) {
        const tally_tensor *t = &layout->tensors[k];

        if (!is_orthogonalized(r, k)) continue;
        x->tensor[x->matrices.count] = k;
        x->matrices.spans[x->matrices.count++] = t->span;
        scratch = tally_max(scratch, tally_newton_schulz_workspace(iteration_of(r, t)));
    }
    if (o->signs)
        become_voter(r, &x->voter);
    else
        x->x = tally_arena_allocate(&x->memory, layout->length, sizeof *x->x);
    x->scratch = tally_arena_allocate(&x->memory, scratch, sizeof *x->scratch);
    TALLY_TRY(tally_arena_check(&x->memory, "the matrices of optimizer muon"));
    if (o->tensors == HIDDEN && !o->signs) return TALLY_OK;
    tally_state_close(&r->state);
    return tally_state_open(&r->state, o->signs ? slots_of_voter : slots_without_adamw,
                            layout);
}

const tally_rule_ops tally_rule_muon = {
    .about =
        {.name = "muon",
                .brief =
             "Muon: orthogonalized momentum for hidden matrices, AdamW for the rest", //
         .paper = "arXiv:2502.16982",
                .options = options,
                .options_size = sizeof(muon),
                .slots = slots,
                .brings =
             "rate=0.02\n"
             "defines method tensors\n"
             "provides derived_rate layerwise_update repeatable_work muon_matrices\n"
             "if tensors=hidden provides output_layer_option orthogonal_updates\n"
             "if tensors=hidden uses output adamw_ratio beta1 beta2 epsilon\n"
             "if signs=false uses beta1 beta2 epsilon\n"
             "if signs=true provides sign_updates\n"
             "if signs=true needs signs_only synchronous: signs=true is for the majority vote\n"
             "if signs=true rejects mix: signs=true needs a vote in each step"},
    .whole = true,
    .open = open,
    .apply = apply,
    .close = close,
};
