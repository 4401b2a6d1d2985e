/* pdadmm.c — pdADMM-G and pdADMM-G-Q: every layer is updated at the same time.
 *
 *     min  R(z_L) + nu/2 sum |z_l - W_l p_l - b_l|^2 + nu/2 sum |q_l - f(z_l)|^2
 *          + mu/2 sum |W_l|^2          subject to  p_{l+1} = q_l,  duals u_l
 *
 *     r_l = W_l p_l + b_l - z_l
 *     p_l <- p_l - g / tau,    g = nu W_l' r_l + u_{l-1} + rho (p_l - q_{l-1})
 *     W_l <- W_l - G / theta,  G = nu r_l p_l' + mu W_l
 *     b_l <- b_l - mean over samples of r_l
 *     z_l <- argmin (z - W_l p_l - b_l)^2 + (q_l - f(z))^2 + (z - z_l)^2,
 *     z_L <- argmin R(z) + nu/2 |z - W_L p_L - b_L|^2
 *     q_l <- (rho p_{l+1} + u_l + nu f(z_l)) / (rho + nu)
 *     u_l <- u_l + rho (p_{l+1} - q_l)
 *
 * Wang, Li, Qi, Chai and Zhao, Towards Quantized Model Parallelism for Graph-Augmented
 * MLPs Based on Gradient-Free ADMM Framework, 2021, arXiv:2105.09837; Wang et al.,
 * Toward Model Parallelism for Deep Neural Network based on Gradient-free ADMM
 * Framework, 2020, arXiv:2009.02868.  With quantize=p each p is the nearest point of a
 * grid, with pq each q too; with quantize=change each update is x <- x + Q(x_new - x),
 * as in changes.c.
 * R is the summed loss.  The guarantees, of which check.c verifies the first three:
 *
 *     with quantize=                                            none  p    q, pq  change
 *     the steps of W, b and z descend, also if preconditioned   yes   yes  yes    yes
 *     the step of p descends                                    yes   yes  yes    no
 *     u = nu (q - f(z)); rho > 4 nu never raises the Lagrangian yes   yes  no     no
 *     the fixed points are those of the unquantized method      yes   no   no     yes
 *
 * The paper's convergence rate is proved for neither `change` nor `precondition`.
 *
 * Departures; variant=released restores the authors' code in the rows marked *:
 *
 *       the paper or its code                         here
 *       b -= gradient / nu: diverges for n > 2        the exact minimizer, as in the code
 *       backtracking compares objective and bound     an equivalent test (blocks.c)
 *     * tau is doubled at most 11 times               the exact curvature
 *     * the update of z omits (z - z_l)^2             included, as the theorem requires
 *     * z_L by 50 iterations of FISTA                 Newton's method (output.c)
 *     * nu = rho, times ten when progress stalls      both are constant
 *       u, W and b are sent too                       only p and q are sent
 *       p on {-1, ..., 20}, where it hardly moves;    2-bit changes between hosts; both
 *       the code has only q, on 1,000 levels          grids are options
 *
 * A rank has a block of layers, and goes through it from the last to the first, since
 * q and u of a layer wait for p of the layer above.  Half way it updates p of its first
 * layer, so that q of the block below was under way for half an iteration, and p is for
 * the other half; its last layer waits with z, q and u for p from above.  So an iteration
 * takes two hops, p down and q up, for any number of ranks.  Four products
 * of 2 n n_l n_{l-1} a layer, two in layer 1; 5 matrices of n n_l values, of which an
 * iteration reads or writes 35 beside the products. */

#include "base/scalar.h"
#include "kernels/vector/ranges.h"
#include "train/admm/admm.h"

enum { P_TAG = TALLY_TAG(TALLY_EXCHANGE, 1), Q_TAG = TALLY_TAG(TALLY_EXCHANGE, 2) };

static void open(admm *a)
{
    if (a->o->precondition) admm_open_preconditioners(a);
    for (size_t i = 0; i + 1 < a->count; i++) {
        admm_layer *l = &a->layers[i];

        if (l->owner != a->group) continue;
        l->q = admm_keep(a, "q", l->index, a->n * l->out);
        l->u = admm_keep(a, "u", l->index, a->n * l->out);
    }
}

/* ---- one layer ---- */

/* Whether the layer above is another rank's. */
static bool is_cut(const admm *a, const admm_layer *l)
{
    return a->end < a->depth && a->chain[a->end - 1] == l;
}

static void spend(admm *a, const admm_layer *l, double share)
{
    admm_shape shape = {.in = l->in, .out = l->out, .last = !l->q};

    admm_spend(a, share * admm_layer_flops(a->o, &shape, l->index, a->n));
}

/* Waits for q of the layer below and brings the copy of u up to date. */
static tally_status take_q(admm *a)
{
    admm_layer *l = a->chain[a->first];

    if (!a->arriving) return TALLY_OK;
    a->arriving = false;
    TALLY_TRY(admm_arrive(a, &a->q_down, l->q_copy, a->n * l->in));
    admm_loops_used()->climb(a->n * l->in, (tally_real)a->scalars->rho, l->p, l->q_copy,
                             l->u_copy);
    return TALLY_OK;
}

/* q from below is needed after the first of two products.  With quantized changes, the step
 * does the rest of this while its rows are in the cache. */
static tally_status find_p_gradient(admm *a, admm_layer *l)
{
    const bool is_first = admm_is_first(a, l), is_whole = a->o->quantize != ADMM_CHANGE;

    admm_solve_for(a, "p", l);
    if (is_whole) admm_pull_back(a, l, (tally_span){0, a->n}, l->g);
    if (is_first && !is_whole) TALLY_TRY(admm_pull_back_until_arrival(a, l));
    spend(a, l, 0.25);
    if (is_first)
        TALLY_TRY(is_whole || a->o->check ? take_q(a)
                                          : admm_arrive(a, &a->q_down, NULL, 0));
    admm_check_begin(a, l);
    if (is_whole)
        admm_loops_used()->pull(a->n * l->in, (tally_real)a->scalars->rho,
                                (admm_cut){l->p, l->q_below, l->u_below}, l->g);
    return is_first ? admm_sent(a, &a->p_down) : TALLY_OK;
}

/* Steps are checked only where layers take them one by one. */
static tally_status update_p(admm *a, admm_layers layers)
{
    static const admm_bound grid = {.grid = true};
    bool quantised = a->o->quantize == ADMM_P || a->o->quantize == ADMM_PQ;

    for (size_t i = layers.count; i-- > 0;)
        TALLY_TRY(find_p_gradient(a, layers.at[i]));
    if (a->o->quantize == ADMM_CHANGE)
        TALLY_TRY(admm_change_inputs(a, layers));
    else
        TALLY_TRY(admm_descend_inputs(a, layers, a->scalars->nu, a->scalars->rho,
                                      quantised ? &grid : NULL));
    for (size_t i = 0; i < layers.count; i++)
        spend(a, layers.at[i], 0.25);
    return admm_check_step(a, layers.at[0], 'p');
}

static tally_status update_w(admm *a, admm_layers layers)
{
    TALLY_TRY(admm_move_weights(a, layers, a->scalars->nu, NULL, false));
    return admm_check_step(a, layers.at[0], 'W');
}

static tally_status update_b(admm *a, admm_layers layers)
{
    TALLY_TRY(admm_move_biases(a, layers, 1, NULL));
    return admm_check_step(a, layers.at[0], 'b');
}

/* The preconditioned step starts from the best b, and moves b with W. */
static tally_status begin_w_b(admm *a, admm_layers layers)
{
    admm_solve_for(a, "W, b", layers.at[0]);
    admm_check_begin(a, layers.at[0]);
    return a->o->precondition ? update_b(a, layers) : TALLY_OK;
}

static tally_status finish_w_b(admm *a, admm_layers layers)
{
    TALLY_TRY(update_w(a, layers));
    TALLY_TRY(admm_poll(a));
    if (!a->o->precondition) TALLY_TRY(update_b(a, layers));
    for (size_t i = 0; i < layers.count; i++)
        spend(a, layers.at[i], layers.at[i]->index > 1 ? 0.5 : 1);
    return TALLY_OK;
}

static tally_status update_last_z(admm *a, admm_layer *l)
{
    admm_solve_for(a, "z", l);
    admm_solve_output(a, l, a->scalars->nu, NULL);
    TALLY_TRY(admm_check_step(a, l, 'z'));
    return a->o->check ? admm_check_output(a, l, a->scalars->nu, NULL) : TALLY_OK;
}

/* t <- t + the terms of the Lagrangian of these rows.  r: their f(z), which is overwritten. */
static void measure_rows(const admm_layer *l, tally_span rows, tally_real *r,
                         admm_terms *t)
{
    const admm_loops *loops = admm_loops_used();
    size_t at = rows.first * l->out, n = rows.count * l->out;
    const tally_real *z = l->z + at, *p = l->p_above + at, *q = l->q + at;

    t->activation += loops->distance(n, q, r);
    loops->residual((admm_size){rows.count, l->out}, 1, l->y + at, l->b, z, r);
    t->fit += loops->dot(n, r, r);
    t->dual += loops->lean(n, l->u + at, p, q);
    t->residual += loops->distance(n, p, q);
}

/* own: where this thread's workspace begins in a->r and a->trial.  The grid's codes need an
 * even offset, and at most half of the space. */
static tally_status update_rows(admm *a, admm_layer *l, tally_span rows, size_t own,
                                admm_terms *t)
{
    const admm_loops *loops = admm_loops_used();
    admm_prox prox = {1, a->o->variant == ADMM_RELEASED ? 0 : 1};
    admm_weights w = {(tally_real)a->scalars->nu, (tally_real)a->scalars->rho};
    size_t at = rows.first * l->out, n = rows.count * l->out;
    const tally_real *p = l->p_above + at;
    tally_real *q = l->q + at, *u = l->u + at, *f = a->r + own,
               *target = a->trial + own;
    const bool sends_change = a->o->quantize == ADMM_CHANGE;

    admm_solve_rows(l, l->q, prox, rows);
    TALLY_TRY(admm_check_step(a, l, 'z'));
    loops->activate(n, l->f, l->z + at, f);
    loops->agree(n, w, (admm_sides){p, u, f}, sends_change ? target : q);
    if (sends_change)
        admm_round_change(a, is_cut(a, l) ? &a->q_up : NULL, l->out, rows, target, q);
    if (a->o->quantize == ADMM_Q || a->o->quantize == ADMM_PQ)
        TALLY_TRY(tally_codec_round(&a->grid, (tally_piece){.count = n}, q,
                                    target - own % 2));
    loops->climb(n, w.rho, p, q, u); /* as the rank above does, with the same p and q */
    *t = (admm_terms){0};
    measure_rows(l, rows, f, t);
    return TALLY_OK;
}

typedef struct row_blocks {
    admm *a;
    admm_layer *l;
    size_t first_row, each;
    admm_terms *terms; /* of each block */
} row_blocks;

static tally_status update_blocks(const void *context, size_t first, size_t end)
{
    const row_blocks c = *(const row_blocks *)context;

    for (size_t k = first; k < end; k++) {
        const size_t row = c.first_row + k * c.each;
        const tally_span rows = {row, tally_min(c.a->n - row, c.each)};

        TALLY_TRY(update_rows(c.a, c.l, rows, first * c.each * c.l->out, &c.terms[k]));
    }
    return TALLY_OK;
}

/* So many rows at a time that a cache holds the six matrices' share; all of them when
 * each step is checked by itself.  The blocks' terms are added in order, for any number of threads. */
static tally_status update_z_q_u(admm *a, admm_layer *l)
{
    enum { MAX_BLOCKS = 1024 };

    admm_terms terms[MAX_BLOCKS];
    size_t each = a->o->check ? a->n : admm_cached_rows(l->out);

    admm_solve_for(a, "z, q, u", l);
    l->terms = (admm_terms){0};
    l->measured = true;
    for (size_t i = 0; i < a->n; i += MAX_BLOCKS * each) {
        const size_t blocks = tally_min(tally_divide_up(a->n - i, each), MAX_BLOCKS);

        TALLY_TRY(tally_try_range(blocks, each * l->out, update_blocks,
                                  &(row_blocks){a, l, i, each, terms}));
        for (size_t k = 0; k < blocks; k++) {
            l->terms.fit += terms[k].fit;
            l->terms.activation += terms[k].activation;
            l->terms.dual += terms[k].dual;
            l->terms.residual += terms[k].residual;
        }
    }
    return TALLY_OK;
}

/* ---- one iteration of this rank's layers ---- */

/* p of the first layer leaves at once, and q from below is awaited for next time. */
static tally_status send_first_p(admm *a)
{
    admm_layer *l = a->chain[a->first];
    int below = a->chain[a->first - 1]->owner;

    TALLY_TRY(admm_send(a, &a->p_down, below, P_TAG, l->p, a->n * l->in));
    TALLY_TRY(admm_await(a, &a->q_down, below, Q_TAG, l->q_copy, a->n * l->in));
    a->arriving = true;
    return TALLY_OK;
}

/* The layers [first, end) of the chain. */
static admm_layers layers_of(const admm *a, size_t first, size_t end)
{
    return (admm_layers){a->chain + first, end - first};
}

/* What follows begin_w_b. */
static tally_status update_rest(admm *a, admm_layers layers)
{
    TALLY_TRY(admm_poll(a));
    TALLY_TRY(finish_w_b(a, layers));
    for (size_t i = layers.count; i-- > 0;) {
        admm_layer *l = layers.at[i];

        if (!l->q) TALLY_TRY(update_last_z(a, l));
        if (l->q && !is_cut(a, l)) TALLY_TRY(update_z_q_u(a, l));
    }
    return admm_poll(a);
}

static tally_status update_one_by_one(admm *a)
{
    size_t half = a->first + (a->end - a->first - 1) / 2;

    for (size_t i = a->end; i-- > a->first;) {
        if (i == half && a->first > 0) {
            TALLY_TRY(update_p(a, layers_of(a, a->first, a->first + 1)));
            TALLY_TRY(send_first_p(a));
        }
        if (i > a->first) TALLY_TRY(update_p(a, layers_of(a, i, i + 1)));
        TALLY_TRY(begin_w_b(a, layers_of(a, i, i + 1)));
        TALLY_TRY(update_rest(a, layers_of(a, i, i + 1)));
    }
    return TALLY_OK;
}

/* The same bits, in the order that takes the fewest sums over a team.  Layer 1 has no p.
 * The short sum for b would queue behind p on the link, so p leaves after it. */
static tally_status update_together(admm *a)
{
    if (a->end > 1)
        TALLY_TRY(update_p(a, layers_of(a, a->first ? a->first : 1, a->end)));
    TALLY_TRY(begin_w_b(a, layers_of(a, a->first, a->end)));
    if (a->first > 0) TALLY_TRY(send_first_p(a));
    return update_rest(a, layers_of(a, a->first, a->end));
}

/* Once p of the layer above is there; q leaves at once. */
static tally_status finish_cut(admm *a)
{
    admm_layer *l = a->chain[a->end - 1];

    TALLY_TRY(admm_arrive(a, &a->p_up, l->p_copy, a->n * l->out));
    TALLY_TRY(admm_sent(a, &a->q_up));
    admm_check_begin(a, l);
    TALLY_TRY(update_z_q_u(a, l));
    return admm_send(a, &a->q_up, a->chain[a->end]->owner, Q_TAG, l->q, a->n * l->out);
}

/* The inputs of layer 1 never change. */
static tally_status refresh(admm *a, const admm_layer *l)
{
    admm_product(a, l);
    if (!a->o->precondition || l->index == 1) return TALLY_OK;
    return admm_update_preconditioner(a, l);
}

static tally_status iterate(admm *a, uint64_t iteration)
{
    bool top = a->end == a->depth;

    if (a->first == a->end) return TALLY_OK;
    admm_begin_looking(a);
    for (size_t i = a->first; i < a->end; i++)
        if (iteration > 0 && iteration % a->o->refresh == 0)
            TALLY_TRY(refresh(a, a->chain[i]));
    if (!top)
        TALLY_TRY(admm_await(a, &a->p_up, a->chain[a->end]->owner, P_TAG,
                             a->chain[a->end - 1]->p_copy,
                             a->n * a->chain[a->end - 1]->out));
    TALLY_TRY(a->together ? update_together(a) : update_one_by_one(a));
    if (!top) TALLY_TRY(finish_cut(a));
    TALLY_TRY(admm_poll(a));
    for (size_t i = a->first; a->o->check && i < a->end; i++)
        TALLY_TRY(admm_check_layer(a, a->chain[i]));
    return TALLY_OK;
}

/* Nothing may be under way when a stage or the run ends. */
static tally_status settle(admm *a)
{
    TALLY_TRY(take_q(a));
    TALLY_TRY(admm_sent(a, &a->p_down));
    return admm_sent(a, &a->q_up);
}

/* ---- diagnostics ---- */

/* Hidden layers were measured as they were updated, but at the start of a stage. */
static void measure(admm *a, const admm_layer *l, admm_terms *t)
{
    *t = l->measured ? l->terms : (admm_terms){0};
    if (l->q && !l->measured) {
        admm_activate(a, l, a->r);
        measure_rows(l, (tally_span){0, a->n}, a->r, t);
    }
    if (!l->q) {
        t->fit = admm_fit(a, l);
        t->risk = admm_risk(a, l);
    }
    t->ridge = admm_ridge(a, l);
}

/* Theorem 1: rho > 4 nu S^2, S the greatest slope of f, and a real q. */
static bool descends(const admm *a)
{
    bool real = a->o->quantize == ADMM_NONE || a->o->quantize == ADMM_P;

    for (size_t i = 0; i < a->count; i++)
        real = real && !a->layers[i].f.steps;
    return real && a->scalars->rho > 4 * a->scalars->nu && a->o->variant == ADMM_SPEC;
}

const admm_method admm_pdadmm = {
    .name = "pdadmm",
    .defaults = {.nu = 0.01, .rho = 0.05, .mu = 0.1, .deviation = 0.1, .first = 0.01},
    .open = open,
    .sweeps = 1,
    .weight_updates = 1,
    .scalar_sums = 2,
    .iterate = iterate,
    .settle = settle,
    .measure = measure,
    .lagrangian = admm_lagrangian,
    .objective = admm_objective,
    .descends = descends,
};
