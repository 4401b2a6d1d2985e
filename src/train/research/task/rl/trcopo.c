/* trcopo.c — competitive policies in a trust region.
 *
 *     (b F - D) d = g,   w <- w + d
 *
 * for the least b, from that of a natural step on and doubled, whose <d, F d> / 2 is at most
 * delta: each player's best answer to the others' moves where policies are no further apart
 * than that.  Then, as in trpo.c, the step is halved until the divergence that is measured is
 * at most delta and no player would rather have stayed.
 *
 * Prajapat et al. 2020, arXiv:2006.10611, section 4, with D as in mixed_derivatives.c. */

#include "kernels/linalg/solver.h"
#include "kernels/vector/dot.h"
#include "train/research/task/rl/policy.h"

#include <string.h>

typedef struct bounded {
    policy *p;
    double b;
    tally_real *room;
} bounded;

/* product <- b F v - D v */
static tally_status times(void *context, const tally_real *v, tally_real *product)
{
    bounded *s = context;
    policy *p = s->p;

    TALLY_TRY(policy_mixed(p, v, s->room));
    TALLY_TRY(policy_damped(p, v, product));
    for (size_t i = 0; i < p->length; i++)
        product[i] = (tally_real)s->b * product[i] - s->room[i];
    return TALLY_OK;
}

static tally_status step(policy *p)
{
    enum { DOUBLINGS_MOST = 12 };

    tally_real *g = p->room, *d = g + p->length, *room = d + p->length;
    bounded s = {.p = p, .room = p->room + (POLICY_OWN + 4) * p->length};
    tally_linear l = {.n = p->length,
                      .product = times,
                      .context = &s,
                      .tolerance = 1e-4,
                      .most = (size_t)p->o.products};

    TALLY_TRY(p->gradient(p, g));
    TALLY_TRY(policy_natural(p, g, d));
    /* d = F^-1 g / b and <d, F d> = 2 delta, so <g, d> = 2 delta b. */
    s.b = tally_dot(g, d, p->length) / (2 * p->o.delta);
    for (int i = 0; i < DOUBLINGS_MOST && s.b > 0; i++, s.b *= 2) {
        memset(d, 0, p->length * sizeof *d);
        TALLY_TRY(tally_gmres(&l, g, d, POLICY_BASIS, room));
        TALLY_TRY(policy_damped(p, d, s.room));
        if (tally_dot(d, s.room, p->length) <= 2 * p->o.delta) break;
    }
    return policy_search(p, d);
}

const policy_solver policy_trcopo = {.name = "trcopo", .step = step, .competes = true};
