/* characters.h — the characters of a text in UTF-8, and the pieces that GPT-2 cuts it
 * into. */

#ifndef TALLY_DATA_TEXT_CHARACTERS_H
#define TALLY_DATA_TEXT_CHARACTERS_H

#include <stddef.h>
#include <stdint.h>

/* Codes below are those of Unicode; a byte b that is in no well-formed character of UTF-8
 * is one by itself, TALLY_BROKEN + b. */
enum { TALLY_BROKEN = 0x110000, TALLY_CHARACTERS = TALLY_BROKEN + 256 };

/* Bytes of the character at p, before end, and its code: where it is not of ASCII. */
size_t tally_character_long(const char *p, const char *end, uint32_t *code);

/* The same of any. */
static inline size_t tally_character_next(const char *p, const char *end,
                                          uint32_t *code)
{
    unsigned char first = (unsigned char)*p;

    if (first >= 0x80) return tally_character_long(p, end, code);
    *code = first;
    return 1;
}

/* Bytes of the piece at p, before end: a word, a number or marks, each with the one space
 * before it, an English ending such as 'll, or blanks. */
size_t tally_piece_next(const char *p, const char *end);

#endif
