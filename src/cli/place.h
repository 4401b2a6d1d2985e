/* place.h — `tally launch --place`: the part of `tally launch -n auto` that needs hwloc. */

#ifndef TALLY_CLI_PLACE_H
#define TALLY_CLI_PLACE_H

#include "tally/status.h"

/* words: the program and its arguments, ended by NULL.  With some, returns only a failure. */
tally_status cli_place(int count, char *const *words);

#endif
