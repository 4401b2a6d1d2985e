/* levels.h — the key `levels` of an exchange: whether the ranks of a host sum their vectors before
 * anything goes to other hosts (comm/two_level.h).  Without the key an exchange is flat, as in the
 * runs of earlier releases.  run/config/levels.c decides where a new run gets it. */

#ifndef TALLY_PARALLEL_EXCHANGE_LEVELS_H
#define TALLY_PARALLEL_EXCHANGE_LEVELS_H

#include "base/spec/pairs.h"

/* spec: of any exchange, as a run has resolved it. */
static inline bool exchange_wants_two_levels(const char *spec)
{
    return tally_substring_is(tally_spec_value(NULL, spec, "levels"), "2");
}

#endif
