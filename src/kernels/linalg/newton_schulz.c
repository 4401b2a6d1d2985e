/* newton_schulz.c — the quintic Newton-Schulz iteration of Muon.
 *
 *     X <- X / ||X||,   then repeatedly   X <- P X,   P = a + b G + c G^2,   G = X X'
 *
 * A tall X is multiplied from the right, with G = X' X.  Since P is symmetric, the next Gram matrix
 * is P G P.  So several iterations are fused: they work on small square matrices, and X is multiplied
 * once by the product of their P.  All these matrices are polynomials in G, so their products are
 * symmetric, and only the blocks on and above the diagonal are computed.
 *
 * The multiplications are reproducible, because all ranks repeat those of an outer optimizer. */

#include "kernels/linalg/newton_schulz.h"

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"
#include "kernels/vector/ranges.h"

#include <math.h>

/* Each fused iteration multiplies the rounding error of G by up to a^2 = 12. */
enum { MAX_FUSED = 3 };

enum { MIN_STRIPE = 128, MAX_STRIPES = 8, SQUARES = 4 };

enum { TILE = 8 }; /* rows that may share a cache set; it divides MIN_STRIPE */

static size_t short_side(newton_schulz n)
{
    return tally_min(n.rows, n.columns);
}

/* Fusing an iteration replaces two products with X by three square ones. */
static size_t count_fused(newton_schulz n, size_t left)
{
    return 2 * tally_max(n.rows, n.columns) > 3 * short_side(n)
               ? tally_min(left, MAX_FUSED)
               : 1;
}

static size_t stripe_rows(size_t side)
{
    return tally_round_up(tally_divide_up(side, MAX_STRIPES), MIN_STRIPE);
}

typedef struct square {
    tally_real *c;
    size_t side;
} square;

/* Copies these rows of c, right of their diagonal block, into the columns of the same numbers. */
static void mirror(const void *context, size_t first_tile, size_t end_tile)
{
    const square s = *(const square *)context;
    const size_t stripe = stripe_rows(s.side);

    for (size_t top = first_tile * TILE; top < end_tile * TILE; top += TILE)
        for (size_t j = tally_round_up(top + 1, stripe); j < s.side; j++)
            for (size_t i = top; i < top + TILE; i++)
                s.c[j * s.side + i] = s.c[i * s.side + j];
}

/* c <- a b, which is known to be symmetric. */
static void symmetric_product(tally_turn turn, tally_product p, const tally_real *a,
                              const tally_real *b, tally_real *c)
{
    const size_t side = p.rows, stripe = stripe_rows(side);

    for (size_t i = 0; i < side; i += stripe) {
        tally_gemm g = tally_gemm_of(turn, p, a, b, c + i * side + i);

        g.p.rows = tally_min(stripe, side - i);
        g.p.columns = side - i;
        g.a += i * (turn == TALLY_TN ? 1 : g.row_a);
        g.b += i * (turn == TALLY_NT ? g.row_b : 1);
        g.reproducible = true;
        tally_gemm_share(&g);
    }
    tally_share_range((side - 1) / stripe * stripe / TILE, TILE * side, mirror,
                      &(square){c, side});
}

static void square_product(size_t side, const tally_real *a, const tally_real *b,
                           tally_real *c)
{
    symmetric_product(TALLY_NN, (tally_product){side, side, side}, a, b, c);
}

static void polynomial(size_t side, const tally_real *gram, tally_real *p)
{
    static const tally_real a = (tally_real)3.4445, b = (tally_real)-4.7750,
                            c = (tally_real)2.0315;

    square_product(side, gram, gram, p);
    tally_vector_scale(c, p, side * side, p);
    tally_vector_add(b, gram, side * side, p);
    for (size_t i = 0; i < side; i++)
        p[i * side + i] += a;
}

static void swap(tally_real **a, tally_real **b)
{
    tally_real *first = *a;

    *a = *b;
    *b = first;
}

/* next <- x after so many fused iterations. */
static void iterate(newton_schulz n, size_t count, const tally_real *x,
                    tally_real *squares, tally_real *next)
{
    const bool is_wide = n.rows <= n.columns;
    const size_t side = short_side(n), area = side * side;
    tally_real *gram = squares, *product = gram + area, *p = product + area,
               *spare = p + area;

    symmetric_product(is_wide ? TALLY_NT : TALLY_TN,
                      (tally_product){side, side, tally_max(n.rows, n.columns)}, x, x,
                      gram);
    polynomial(side, gram, product);
    for (size_t k = 1; k < count; k++) {
        const tally_real *last = k == 1 ? product : p;

        square_product(side, last, gram, spare);
        square_product(side, spare, last, gram);
        polynomial(side, gram, p);
        square_product(side, p, product, spare);
        swap(&product, &spare);
    }
    tally_gemm g = tally_gemm_of(TALLY_NN, (tally_product){n.rows, n.columns, side},
                                 is_wide ? product : x, is_wide ? x : product, next);

    g.reproducible = true;
    tally_gemm_share(&g);
}

size_t tally_newton_schulz_workspace(newton_schulz n)
{
    return n.rows * n.columns + SQUARES * short_side(n) * short_side(n);
}

double tally_newton_schulz_flops(newton_schulz n)
{
    const double side = (double)short_side(n), values = (double)(n.rows * n.columns);
    const double computed =
        fmin((1 + (double)stripe_rows(short_side(n)) / side) / 2, 1);
    const double groups =
        (double)tally_divide_up(n.iterations, count_fused(n, n.iterations));
    const double squares = 4 * (double)n.iterations - 3 * groups;

    return 2 * side *
           (groups * (1 + computed) * values + squares * computed * side * side);
}

void tally_newton_schulz(newton_schulz n, tally_real *x, tally_real *workspace)
{
    const size_t values = n.rows * n.columns;
    const double norm = sqrt(tally_long_dot(x, x, values));
    tally_real *current = x, *next = workspace;

    tally_vector_scale((tally_real)(norm > 0 ? 1 / norm : 0), x, values, x);
    for (size_t left = n.iterations; left > 0; left -= count_fused(n, left)) {
        iterate(n, count_fused(n, left), current, workspace + values, next);
        swap(&current, &next);
    }
    if (current != x) tally_vector_copy(current, values, x);
}
