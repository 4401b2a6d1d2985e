/* levels.h — the key `levels` of an exchange: whether the ranks of a host sum their vectors before
 * anything goes to other hosts (comm/two_level.h).  Without the key an exchange is flat.
 * plan/exchange/form.c decides where a new run gets it. */

#ifndef TALLY_PARALLEL_EXCHANGE_LEVELS_H
#define TALLY_PARALLEL_EXCHANGE_LEVELS_H

#include "tally/exchange.h"

#include "base/spec/pairs.h"
#include "parallel/exchange/cost.h"

/* The declaration of an exchange that has the key. */
#define EXCHANGE_LEVELS_DECLARATION                                                    \
    "provides optional_levels\n"                                                       \
    "if levels=2 provides host_sums\n"                                                 \
    "if !levels=1|2 rejects .levels: an exchange has 1 or 2 levels\n"

/* spec: of any exchange, as a run has resolved it. */
static inline bool exchange_wants_two_levels(const char *spec)
{
    return tally_substring_is(tally_spec_value(NULL, spec, "levels"), "2");
}

/* For local steps, which read the slot "error" as a rank's own unsent updates: from now on, each rank
 * of a host holds an equal part of the host's residual.  A flat exchange ignores it.  Local. */
tally_status exchange_share_residuals(tally_exchange *x);

/* After its state was replaced: the next step moves each residual to its owner.  Local. */
void exchange_note_restore(tally_exchange *x);

/* Whether x compresses the sums of hosts. */
bool exchange_compresses_host_sums(const tally_exchange *x);

/* The cost of the sums within the hosts, and of `among_peers` for a slice. */
tally_status exchange_cost_in_two_levels(exchange_cost_function *among_peers,
                                         const void *chosen, const exchange_job *job,
                                         exchange_cost *cost);

/* The fraction of the vector that one rank compresses. */
double exchange_coding_fraction(const char *spec, const char *codec,
                                const tally_network *net);

#endif
