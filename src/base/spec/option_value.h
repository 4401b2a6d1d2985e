/* option_value.h — the value of a member's option, for code that does not know its struct. */

#ifndef TALLY_BASE_SPEC_OPTION_VALUE_H
#define TALLY_BASE_SPEC_OPTION_VALUE_H

#include "base/option.h"
#include "base/text.h"

#include <math.h>

/* NaN if it is not set, or is no number.  Local. */
static inline double tally_options_number(const tally_about *about, const void *options,
                                          const char *name)
{
    char text[TALLY_OPTION_TEXT_MOST];
    double number;

    return tally_text_real(tally_options_get(about, options, name, text), &number)
               ? number
               : (double)NAN;
}

#endif
