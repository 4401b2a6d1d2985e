/* alphabet.h — GPT-2's mapping of bytes to printable characters. */

#ifndef TALLY_DATA_TEXT_ALPHABET_H
#define TALLY_DATA_TEXT_ALPHABET_H

#include <stddef.h>

/* The byte of character i of 256, in GPT-2's order. */
unsigned char tally_alphabet_byte(size_t i);

/* to <- one UTF-8 character per byte (at most 2 n bytes) and a NUL.  Returns the
 * length. */
size_t tally_alphabet_write(const char *bytes, size_t n, char *to);

/* The inverse: decodes text[0..n) into `to`, copying unmapped characters.  Returns the
 * length. */
size_t tally_alphabet_read(const char *text, size_t n, char *to);

#endif
