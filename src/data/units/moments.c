/* moments.c — the mean and the variance of values on several hosts. */

#include "data/units/moments.h"

#include "data/blocks/hosts.h"

double tally_round_coarsely(double x)
{
    int exponent;
    const double fraction = frexp(x, &exponent);

    return ldexp(round(16 * fraction), exponent - 4);
}

/* The rounded moments of a few values count only if no host has more. */
tally_status tally_mean_variance_of_hosts(tally_mean_variance *m)
{
    TALLY_SCOPED_GATHERED all = {0};
    tally_mean_variance few = {0};

    if (!tally_hosts_are_private()) return TALLY_OK;
    if (m->count < TALLY_FEW_VALUES)
        *m = (tally_mean_variance){m->count, tally_round_coarsely(m->mean),
                                   tally_round_coarsely(m->variance)};
    TALLY_TRY(
        tally_hosts_gather("moments", TALLY_OK, &(tally_strbuf){m, sizeof *m}, &all));
    *m = (tally_mean_variance){0};
    for (size_t h = 0; h < all.count; h++) {
        const tally_mean_variance *more = (const void *)all.of[h].at;

        tally_mean_variance_merge(more->count < TALLY_FEW_VALUES ? &few : m, *more);
    }
    if (m->count < 1) *m = few;
    return TALLY_OK;
}
