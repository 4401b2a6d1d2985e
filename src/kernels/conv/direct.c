/* direct.c — the loops of direct_loops.h for tally_real. */

#include "kernels/conv/direct_loops.h"

static void sum(const tally_direct *d, const tally_real *dy, tally_real *dbias)
{
    for (size_t o = 0; o < d->outs; o += TALLY_LANES) {
        tally_lanes all = tally_lanes_load(dbias + o, d->outs - o);

        for (size_t i = 0; i < d->positions[0]; i++) {
            tally_lanes line = {0};

            for (size_t j = 0; j < d->positions[1]; j++)
                line +=
                    tally_lanes_load(dy + i * d->y[0] + j * d->y[1] + o, d->outs - o);
            all += line;
        }
        tally_lanes_store(all, dbias + o, d->outs - o);
    }
}

const tally_direct_table tally_direct_loops = {.convolve = convolve,
                                               .weight_gradient = weight_gradient,
                                               .sum = sum,
                                               .lanes = TALLY_LANES};
