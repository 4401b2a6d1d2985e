/* alphabet.h — bytes as letters that can be seen, as GPT-2 writes them. */

#ifndef TALLY_DATA_TEXT_ALPHABET_H
#define TALLY_DATA_TEXT_ALPHABET_H

#include <stddef.h>

/* The byte of letter i of 256, in GPT-2's order. */
unsigned char tally_alphabet_byte(size_t i);

/* to <- a letter for each byte, in UTF-8, 2 n bytes at most, and a NUL; returns its length.
 */
size_t tally_alphabet_write(const char *bytes, size_t n, char *to);

/* to[0..n) <- the bytes of such letters, and all else as it is; returns how many. */
size_t tally_alphabet_read(const char *text, size_t n, char *to);

#endif
