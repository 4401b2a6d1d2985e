/* step_size.c — the step size from a curvature, and the vector kernels that measure it. */

#include "kernels/machine/isa.h"
#include "kernels/vector/ranges.h"
#include "train/admm/admm.h"

#include <math.h>

const admm_loops *admm_loops_used(void)
{
    static const admm_loops *const tables[] = TALLY_EACH_ISA(&admm_loops_table);

    return tables[tally_isa_used()];
}

double admm_dot(const tally_real *a, const tally_real *b, size_t n)
{
    return admm_loops_used()->dot(n, a, b);
}

typedef struct dot_pair {
    admm_factors of[2];
    double *sums;
} dot_pair;

static void take_dots(const void *context, size_t first, size_t end)
{
    const dot_pair c = *(const dot_pair *)context;

    for (size_t i = first; i < end; i++)
        c.sums[i] = admm_dot(c.of[i].a, c.of[i].b, c.of[i].n);
}

void admm_two_dots(admm_factors first, admm_factors second, double sums[2])
{
    const dot_pair pair = {
        .of = {first, second},
          .sums = sums
    };

    tally_share_range(2, (first.n + second.n) / 2, take_dots, &pair);
}

double admm_step(const admm *a, double ratio)
{
    bool released = a->o->variant == ADMM_RELEASED;
    double tau = released ? 20 : 0x1p-10;

    if (!released && a->o->step == ADMM_EXACT)
        return ratio > 0 ? ratio : (double)INFINITY;
    for (int doublings = 0; ratio > tau; doublings++) {
        if (released && doublings == 11) return (double)INFINITY;
        tau *= 2;
    }
    return tau;
}
