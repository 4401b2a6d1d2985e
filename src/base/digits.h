/* digits.h — measured quantities as people read them. */

#ifndef TALLY_BASE_DIGITS_H
#define TALLY_BASE_DIGITS_H

enum { TALLY_DIGITS_SIZE = 32 };

/* text <- x with so many significant digits, as by %g, except that large numbers keep all
 * digits before the point: "5310" and not "5.31e+03".  Returns text. */
const char *tally_digits(char text[TALLY_DIGITS_SIZE], double x, int significant);

/* tally_digits as an argument for %s; valid until the end of the enclosing block. */
#define TALLY_DIGITS(x, significant)                                                   \
    tally_digits((char[TALLY_DIGITS_SIZE]){0}, x, significant)

#endif
