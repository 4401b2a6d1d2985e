/* rates.c — the modeled time of a rank's work.
 *
 * A gradient counts by its FLOPs.  Each other part of a step counts as a number of passes over the
 * weights.  Those of compression are rounded from the column `work ms` of tally bench predict, as timed
 * on one core of a Xeon at 2 GHz. */

#include "plan/cost/rates.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"

#include <math.h>

/* An update reads the gradient, and reads and writes the weights and two moments. */
static const double update_passes = 3.5;

rank_rates rates_of_threads(size_t threads, double max_memory)
{
    static const rank_rates core = {.products = 100e9, .memory = 10e9};

    return (rank_rates){(double)threads * core.products,
                        fmin((double)threads * core.memory, max_memory)};
}

bool rates_are_modeled(const tally_config *o)
{
    return tally_spec_provides(&tally_comm_family, o->comm, "simulated_ranks") &&
           !tally_substring_is(tally_spec_value(NULL, o->comm, "clock"), "cpu");
}

double rates_pass_seconds(const rank_rates *r, size_t weights)
{
    return 2 * (double)(weights * sizeof(tally_real)) / r->memory;
}

double rates_update_seconds(const rank_rates *r, size_t weights)
{
    return update_passes * rates_pass_seconds(r, weights);
}

cost_gpu rates_of_gpu(double pass, double copy)
{
    return (cost_gpu){.pass = pass, .update = update_passes * pass, .copy = copy};
}

/* Most compressors take 5 to 10 passes in an exchange, and two thirds of that in a push. */
static double coding_passes(const char *exchange, const char *codec)
{
    const bool only_copies =
        tally_spec_provides(&tally_codec_family, codec, "uncompressed") ||
        tally_spec_provides(&tally_codec_family, codec, "half_precision");
    const double compressor = only_copies ? 2.5 : 8;

    if (!exchange) return compressor * 2 / 3;
    const tally_exchange_ops *ops =
        (const void *)tally_spec_member(&tally_exchange_family, exchange);

    if (ops->codes) return compressor;
    return ops->form == TALLY_BITS ? 0.7 : 2.5;
}

double rates_coding_seconds(const rank_rates *r, const char *exchange,
                            const char *codec, size_t weights)
{
    return coding_passes(exchange, codec) * rates_pass_seconds(r, weights);
}
