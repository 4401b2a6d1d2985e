/* pairs.h — the pairs that a spec such as "adam:beta1=0.8" spells out. */

#ifndef TALLY_BASE_SPEC_PAIRS_H
#define TALLY_BASE_SPEC_PAIRS_H

#include "base/declaration.h"

/* The last value that the spec gives to a key; .at is NULL if there is none.  With `about`, its
 * member, an alias of the key counts too. */
tally_substring tally_spec_value(const tally_about *about, const char *spec,
                                 const char *key);

bool tally_spec_has_key(const char *spec, const char *key);

/* "key=(a,b)" has the value a,b: its last bracket, or NULL where the pair is not such. */
char *tally_pair_bracket(const char *pair);

#endif
