/* compensate.c — gradients brought forward to where the weights are now: DC-ASGD.
 *
 *     g <- g + lambda_t g g (w - w_m)        w_m: the weights that worker m was sent
 *     constant   lambda_t = lambda
 *     adaptive   lambda_t = lambda / sqrt(MS + 1e-7),  MS <- keep MS + (1 - keep) g g
 *
 * g g stands for the diagonal of the Hessian, each weight for itself.  Zheng, Meng,
 * Wang, Chen, Yu, Ma, Liu, Asynchronous Stochastic Gradient Descent with Delay
 * Compensation, 2017, arXiv:1609.08326, algorithm 2 and equation 10; there lambda is
 * 0.04 when constant and 2 when adaptive.
 * w_m is kept anyway, as what the reply to m holds: a slice for each batch in flight.
 * State: MS, when adaptive, one vector.  The paper has plain SGD; here any optimizer may
 * follow. */

#include "kernels/vector/ranges.h"
#include "train/server/store/store.h"

#include <math.h>

enum { NONE, CONSTANT, ADAPTIVE };

bool tally_compensate_adapts(const tally_server *o)
{
    return o->compensate == ADAPTIVE;
}

static void bring_forward(tally_real lambda, size_t n, const tally_real *restrict w,
                          const tally_real *restrict sent, tally_real *restrict g)
{
    for (size_t i = 0; i < n; i++)
        g[i] += lambda * g[i] * g[i] * (w[i] - sent[i]);
}

static void adapt(const tally_server *o, size_t n, const tally_real *restrict w,
                  const tally_real *restrict sent, tally_real *restrict mean_square,
                  tally_real *restrict g)
{
    tally_real lambda = (tally_real)o->lambda, keep = (tally_real)o->keep;

    for (size_t i = 0; i < n; i++) {
        tally_real square = g[i] * g[i];

        mean_square[i] = keep * mean_square[i] + (1 - keep) * square;
        g[i] += lambda / (tally_real)sqrt((double)mean_square[i] + 1e-7) * square *
                (w[i] - sent[i]);
    }
}

typedef struct compensation {
    const tally_store *s;
    const tally_real *sent;
    tally_real *g;
} compensation;

static void compensate_range(const void *context, size_t first, size_t end)
{
    const compensation c = *(const compensation *)context;
    const tally_server *o = c.s->job->options;
    const tally_state *state = c.s->state;
    const size_t at = c.s->slice.first + first, n = end - first;

    if (o->compensate == CONSTANT)
        bring_forward((tally_real)o->lambda, n, c.s->live + at, c.sent + first,
                      c.g + first);
    else
        adapt(o, n, c.s->live + at, c.sent + first,
              (tally_real *)state->at[state->count - 1] + at, c.g + first);
}

void tally_compensate(tally_store *s, tally_client *p)
{
    const compensation c = {s, tally_client_assignment(p, 0)->sent, p->inbox};

    if (s->job->options->compensate != NONE)
        tally_share_range(s->slice.count, 1, compensate_range, &c);
}
