/* cost.c — finds the cost function of an exchange; the public table has no field for it. */

#include "parallel/exchange/cost.h"

#include "parallel/exchange/exchange.h"

static exchange_cost_function *function_of(const tally_about *about)
{
    if (about == &tally_exchange_allreduce.about) return exchange_cost_allreduce;
    if (about == &tally_exchange_ordered.about) return exchange_cost_ordered;
    if (about == &tally_exchange_vote.about) return exchange_cost_vote;
    if (about == &tally_exchange_gather.about) return exchange_cost_gather;
    if (about == &tally_exchange_powersgd.about) return exchange_cost_powersgd;
    if (about == &tally_exchange_none.about) return exchange_cost_none;
    return NULL;
}

tally_status exchange_cost_of(const char *spec, const exchange_job *job,
                              exchange_cost *cost)
{
    const tally_about *about;
    void *options;

    *cost = (exchange_cost){0};
    TALLY_TRY(tally_family_open(&tally_exchange_family, spec, &about, &options));
    exchange_cost_function *function = function_of(about);
    const tally_status status =
        function
            ? function(options, job, cost)
            : TALLY_FAIL(UNSUPPORTED, "exchange %s has no cost model", about->name);

    tally_options_close(about, options);
    return status;
}
