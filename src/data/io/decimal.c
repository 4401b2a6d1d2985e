/* decimal.c — numbers, and what is wrong at some place of a text file.
 *
 *     [+-] digits [. digits] [e [+-] digits]     a digit before or after the point
 *
 * Stricter than strtod, which also reads hexadecimal, "nan", "inf" and leading blanks,
 * and obeys the locale.  What tally_real cannot hold is out of range; what is too small
 * for it becomes 0. */

#include "data/io/decimal.h"

#include "tally/layout.h"

#include "base/text.h"

#include <float.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

tally_status tally_refuse(tally_place place, const char *format, ...)
{
    char what[768];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    return TALLY_FAIL(FORMAT, "%s: line %zu, %s %zu: %s", place.file, place.line,
                      place.unit, place.at, what);
}

const char *tally_decimal(const char *text, double *value)
{
    const double most = sizeof(tally_real) == sizeof(float) ? (double)FLT_MAX : DBL_MAX;
    double x;

    if (text[strspn(text, "0123456789+-.eE")] || !tally_text_real(text, &x))
        return "is not a decimal number";
    *value = x;
    return fabs(x) > most ? "is out of range" : NULL;
}
