/* quorum.c — a voting rule as a shared library: a lead of at most `margin` of the voters is a tie.
 *
 *     tally train --plugin quorum.so --strategy vote --aggregate quorum --data digits --hosts 7
 *
 * A rule without the callbacks sums and remember is coordinatewise, as the vote requires. */

#include <tally/aggregate.h>

#include <math.h>

typedef struct quorum {
    double margin;
} quorum;

static const tally_option options[] = {
    TALLY_OPTION(REAL, quorum, margin, "0.25", "[0, 1)",
                 "largest lead that is a tie, as a fraction of the voters"),
    TALLY_END,
};

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    const quorum *o = a->options;

    for (size_t i = 0; i < rows->count; i++) {
        tally_real lead = 0;

        for (size_t voter = 0; voter < rows->n; voter++)
            lead += rows->at[voter][i];
        result[i] = fabs((double)lead) > o->margin * (double)rows->n ? lead : 0;
    }
    return TALLY_OK;
}

static const tally_aggregate_ops rule = {
    .about = {.name = "quorum",
              .brief = "the majority, if it leads by a margin",
              .paper = "",
              .options = options,
              .options_size = sizeof(quorum)},
    .needs = "n > 0",
    .combine = combine,
};

/* The loader reports a failure. */
__attribute__((constructor)) static void load(void)
{
    tally_register_aggregate(&rule);
}
