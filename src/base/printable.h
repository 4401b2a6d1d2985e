/* printable.h — sanitizes untrusted text (file names, host names, file contents) for
 * display. */

#ifndef TALLY_BASE_PRINTABLE_H
#define TALLY_BASE_PRINTABLE_H

#include <stddef.h>

/* Returns the length in bytes of the character at s, at least 1.  *shown: it is valid
 * UTF-8 and printable, so not a C0 or C1 control, a line separator or a bidirectional
 * control. */
size_t tally_printable_next(const char *s, bool *shown);

/* Replaces every unprintable character by "?", in place. */
void tally_printable_make(char *text);

#endif
