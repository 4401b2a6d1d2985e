/* loss_scaling.c — dynamic loss scaling for number formats with a narrow range.
 *
 *     g <- d(S loss)/dw / S
 *     finite on all ranks:   S <- 2 S after `interval` such gradients in a row
 *     otherwise:             S <- S / 2 on all ranks, and the batch is repeated
 *
 * Micikevicius et al., Mixed Precision Training, 2017, arXiv:1710.03740, section 3.2.
 * They skip the step; here no samples are lost, and the optimizer never sees an
 * overflow.  Ranks allreduce one number per gradient.  State: S, a counter, and a copy
 * of the buffers. */

#include "model/loss_scaling.h"

#include "kernels/machine/isa.h"
#include "kernels/vector/finite.h"

#include <stdlib.h>
#include <string.h>

static tally_finite *const all_finite[] = TALLY_EACH_ISA(tally_finite_all);

tally_status net_scaling_open(net_scaling *s, tally_loss_scale (*scale)(const void *),
                              const void *options, tally_layout *kept)
{
    if (!scale) return TALLY_OK;
    s->how = scale(options);
    s->first = kept->length;
    TALLY_TRY(tally_layout_add(kept, SCALING_TENSOR, TALLY_BIAS, 1,
                               (const size_t[]){SCALING_VALUES}));
    s->before = tally_allocate(kept->length, sizeof *s->before);
    if (!s->before)
        return TALLY_FAIL(MEMORY, "no memory for %zu buffer values", kept->length);
    return TALLY_OK;
}

void net_scaling_close(net_scaling *s)
{
    free(s->before);
    *s = (net_scaling){0};
}

void net_scaling_reset(const net_scaling *s, tally_real *buffers)
{
    if (!s->before) return;
    buffers[s->first + SCALING_SCALE] = (tally_real)s->how.first;
    buffers[s->first + SCALING_IN_RANGE] = 0;
}

bool net_scaling_next(tally_loss_scale how, bool in_range,
                      tally_real now[SCALING_VALUES])
{
    tally_real *scale = &now[SCALING_SCALE], *count = &now[SCALING_IN_RANGE];

    *count = in_range ? *count + 1 : 0;
    if (!in_range) {
        *scale /= 2;
    } else if ((double)*count >= (double)how.interval) {
        if ((double)*scale < 0x1p100) *scale *= 2; /* gradients may all be 0 */
        *count = 0;
    }
    return (double)*scale >= how.least;
}

/* Divides g by the scale and updates the scale.  *again: g overflowed on some rank. */
static tally_status unscale(const net_scaling *s, tally_objective *f,
                            const tally_peers *peers, tally_real *g, bool *again)
{
    const size_t length = f->layout.length;
    tally_real *now = f->buffers + s->first;
    const tally_real back = 1 / now[SCALING_SCALE];
    double overflows = !all_finite[tally_isa_used()](g, length);

    if (peers) TALLY_TRY(peers->sum(peers->context, &overflows, 1));
    *again = overflows > 0;
    if (*again) memcpy(f->buffers, s->before, f->kept.length * sizeof *s->before);
    if (!net_scaling_next(s->how, !*again, now))
        return TALLY_FAIL(DIVERGED,
                          "gradients overflow half precision even at the minimum loss "
                          "scale, %g; try --precision bf16, a lower --lr, or --clip "
                          "norm",
                          s->how.least);
    for (size_t i = 0; i < length; i++)
        g[i] *= back;
    return TALLY_OK;
}

tally_status net_scaling_gradient(net_scaling *scaling, net_gradient *gradient,
                                  tally_objective *f, const tally_real *w,
                                  tally_samples s, tally_real *g, tally_score *score)
{
    const tally_score before = *score;
    const double weight = s.weight;

    for (bool again = true; again;) {
        *score = before;
        memcpy(scaling->before, f->buffers, f->kept.length * sizeof *f->buffers);
        s.weight = weight * (double)f->buffers[scaling->first + SCALING_SCALE];
        TALLY_TRY(gradient(f, w, s, g, (tally_listener){0}, score));
        TALLY_TRY(unscale(scaling, f, s.peers, g, &again));
    }
    return TALLY_OK;
}
