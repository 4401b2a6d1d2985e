/* halving.c — successive halving: random trials, the worst of which stop early.
 *
 *     after epoch r eta^k    a trial continues if it is among the best 1/eta of those
 *                            that have reached this rung so far
 *
 * Jamieson and Talwalkar 2016, arXiv:1502.07943, without waiting for the others: Li et
 * al. 2020, arXiv:1810.05934.  A promoted trial is not restarted: it is trained once,
 * with the schedule of a whole run.  A stopped trial is never resumed. */

#include "optim/search/search.h"

#include <math.h>

typedef struct halving {
    uint64_t first, eta;
} halving;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, halving, first, "1", "[1, inf)",
                 "epochs before the first pruning decision"),
    TALLY_OPTION(COUNT, halving, eta, "3", "[2, inf)",
                 "reduction factor: 1 in eta trials continues, for eta times "
                 "the epochs"),
    TALLY_END};

/* The epoch of a rung; INFINITY: there are no more. */
static double epoch_of(const halving *h, size_t rung)
{
    return rung < TALLY_RUNGS_MOST
               ? (double)h->first * pow((double)h->eta, (double)rung)
               : (double)INFINITY;
}

static uint64_t next(const tally_search *s, uint64_t epoch)
{
    size_t rung = 0;

    while (epoch_of(s->options, rung) <= (double)epoch)
        rung++;
    double there = epoch_of(s->options, rung);
    return there < 0x1p63 ? (uint64_t)there : UINT64_MAX;
}

static bool goes_on(tally_search *s, size_t i, uint64_t epoch, double loss)
{
    const halving *h = s->options;
    size_t rung = 0, there = 0, better = 0;

    while (epoch_of(h, rung) < (double)epoch)
        rung++;
    if (epoch_of(h, rung) > (double)epoch) return true;
    s->trials[i].judged[rung] = loss;
    for (size_t k = 0; k < s->count; k++) {
        double other = s->trials[k].judged[rung];

        if (s->trials[k].state == TALLY_TRIAL_NEW || isnan(other)) continue;
        there++;
        better += other < loss;
    }
    return better * h->eta < there;
}

const tally_search_ops tally_search_halving = {
    .about = {.name = "halving",
              .brief =
                  "successive halving: random trials, the worst of which stop early", //
              .paper = "Li et al. 2020, arXiv:1810.05934",
              .options = options,
              .options_size = sizeof(halving)},
    .propose = tally_search_draw,
    .next = next,
    .goes_on = goes_on,
};
