/* The convolution loops, on each instruction set that this CPU has. */

#include "kernels/conv/direct.h"

#include "kernels/machine/isa.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdlib.h>
#include <string.h>

enum { LINES = 3, PLACES = 15, LINE = 90, RUNS = 2, LENGTH = 22 };

static const tally_direct_table *const tables[] = TALLY_EACH_ISA(&tally_direct_loops);

/* Positions `move` apart in rows of 90 values, each of which reads two runs of 22. */
static tally_direct describe(size_t outs, size_t move)
{
    return (tally_direct){
        .positions = {LINES,         PLACES},
        .x = {LINE,          move  },
        .y = {PLACES * outs, outs  },
        .runs = {RUNS,          1     },
        .length = LENGTH,
        .run = {LINE,          0     },
        .panel = RUNS * LENGTH * TALLY_PANEL,
        .outs = outs
    };
}

static size_t panels_of(size_t outs)
{
    return (outs + TALLY_PANEL - 1) / TALLY_PANEL * TALLY_PANEL;
}

/* Where the weight of run value k for output o is. */
static size_t place_of(size_t k, size_t o)
{
    return (o / TALLY_PANEL * RUNS * LENGTH + k) * TALLY_PANEL + o % TALLY_PANEL;
}

static void check(const tally_direct_table *loops, size_t outs, size_t move)
{
    tally_direct d = describe(outs, move);
    size_t panels = panels_of(outs), weights = RUNS * LENGTH * panels;
    size_t values = LINES * PLACES * outs;
    tally_real *x = random_reals(1, LINE * (LINES + RUNS)),
               *w = random_reals(2, weights);
    tally_real *bias = random_reals(3, panels), *dy = random_reals(4, values);
    tally_real *y = calloc(values + 1, sizeof *y), *dw = calloc(weights, sizeof *dw);
    tally_real *dbias = calloc(outs, sizeof *dbias);
    double *sum = calloc(values, sizeof *sum), *slope = calloc(weights, sizeof *slope);
    double *all = calloc(outs, sizeof *all);

    d.ahead = (tally_prefetch[]){
        {x, 0, LINE  },
        {y, 0, values}
    };
    y[values] = 7;
    for (size_t i = 0; i < LINES * PLACES; i++)
        for (size_t o = 0; o < outs; o++) {
            sum[i * outs + o] = (double)bias[o];
            all[o] += (double)dy[i * outs + o];
            for (size_t k = 0; k < RUNS * LENGTH; k++) {
                double v = (double)x[i / PLACES * LINE + i % PLACES * move +
                                     k / LENGTH * LINE + k % LENGTH];

                sum[i * outs + o] += v * (double)w[place_of(k, o)];
                slope[place_of(k, o)] += v * (double)dy[i * outs + o];
            }
        }
    loops->convolve(&d, x, w, bias, y);
    loops->weight_gradient(&d, x, dy, dw);
    loops->sum(&d, dy, dbias);
    double bound = 46 * 46 * REAL_EPSILON; /* factors are at most 1 */

    expect_near("y", y, sum, values, bound);
    expect_near("dw", dw, slope, weights, bound);
    expect_near("dbias", dbias, all, outs, bound);
    cr_assert(y[values] == 7, "%zu outputs are written beyond the last", outs);
    void *owned[] = {x, w, bias, dy, y, dw, dbias, sum, slope, all};

    for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
        free(owned[i]);
}

Test(direct, is_its_sum_on_every_instruction_set)
{
    for (int isa = 0; isa <= (int)tally_isa_best(); isa++)
        for (size_t outs = 1; outs <= 2 * TALLY_PANEL + 1; outs++)
            for (size_t move = 1; move <= 4; move++)
                check(tables[isa], outs, move);
}
