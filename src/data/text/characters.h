/* characters.h — UTF-8 decoding, and GPT-2's pre-tokenization into pieces. */

#ifndef TALLY_DATA_TEXT_CHARACTERS_H
#define TALLY_DATA_TEXT_CHARACTERS_H

#include "base/strbuf.h"

/* Codes below TALLY_BROKEN are Unicode code points.  A byte b that is not part of
 * well-formed UTF-8 counts as the character TALLY_BROKEN + b. */
enum { TALLY_BROKEN = 0x110000, TALLY_CHARACTERS = TALLY_BROKEN + 256 };

/* Decodes the non-ASCII character at p, before end, and returns its length. */
size_t tally_character_long(const char *p, const char *end, uint32_t *code);

/* Decodes any character at p, before end, and returns its length. */
static inline size_t tally_character_next(const char *p, const char *end,
                                          uint32_t *code)
{
    unsigned char first = (unsigned char)*p;

    if (first >= 0x80) return tally_character_long(p, end, code);
    *code = first;
    return 1;
}

/* Length of the piece at p, before end: a word, a number or punctuation, each with one
 * leading space; an English contraction such as 'll; or white space. */
size_t tally_piece_next(const char *p, const char *end);

/* A text without the Unicode white space at its start, or at its end. */
tally_passage tally_trim_start(tally_passage text);
tally_passage tally_trim_end(tally_passage text);

#endif
