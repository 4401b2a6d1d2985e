/* compatibility.h — the reference page on which options can be combined. */

#ifndef TALLY_REFERENCE_COMPATIBILITY_H
#define TALLY_REFERENCE_COMPATIBILITY_H

#include "tally/status.h"

#include <stdio.h>

/* Writes the page as Markdown.  Returns TALLY_MEMORY. */
tally_status tally_compatibility_print(FILE *to);

#endif
