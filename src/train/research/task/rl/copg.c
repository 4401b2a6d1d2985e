/* copg.c — competitive policy gradient: each player anticipates the others' steps.
 *
 *     d = rate (g + D d),   w <- w + d
 *
 * with D as in mixed_derivatives.c: d is the Nash equilibrium of the bilinear
 * approximation of the game.  In a two-player zero-sum game that is
 *
 *     d_1 = rate (I + rate^2 D_12 D_12^T)^-1 (g_1 + rate D_12 g_2)
 *
 * Prajapat et al. 2020, arXiv:2006.10611; Schaefer and Anandkumar, Competitive Gradient
 * Descent, 2019, arXiv:1905.12103.  It converges where independent policy gradients
 * circle around an equilibrium.  The paper has two players; here there may be any number. */

#include "kernels/linalg/solver.h"
#include "train/research/task/rl/policy.h"

#include <string.h>

/* product <- v - rate D v */
static tally_status times(void *context, const tally_real *v, tally_real *product)
{
    policy *p = context;

    TALLY_TRY(policy_mixed(p, v, product));
    for (size_t i = 0; i < p->length; i++)
        product[i] = v[i] - (tally_real)p->o.rate * product[i];
    return TALLY_OK;
}

static tally_status step(policy *p)
{
    tally_real *g = p->room, *d = g + p->length, *room = d + p->length;
    tally_linear l = {.n = p->length,
                      .product = times,
                      .context = p,
                      .tolerance = 1e-4,
                      .most = (size_t)p->o.products};

    TALLY_TRY(p->gradient(p, g));
    memset(d, 0, p->length * sizeof *d);
    TALLY_TRY(tally_gmres(&l, g, d, POLICY_BASIS, room));
    return policy_move(p, p->o.rate, d);
}

const policy_solver policy_copg = {.name = "copg", .step = step, .competes = true};
