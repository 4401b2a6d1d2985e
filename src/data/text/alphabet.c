/* alphabet.c — GPT-2's mapping of bytes to printable characters.
 *
 *     21..7E, A1..AC, AE..FF     the character of that code: "a" is a
 *     the 68 others, in order    U+0100, U+0101, ...: a space is U+0120
 *
 * Radford et al., Language Models are Unsupervised Multitask Learners, 2019:
 * bytes_to_unicode of their encoder.py, which also gives the order of their first 256
 * tokens. */

#include "data/text/alphabet.h"

#include "data/text/characters.h"

#include <stdbool.h>

enum { SHOWN = 188, OTHERS = 0x100 };

static bool is_printable(size_t byte)
{
    return (byte > 0x20 && byte < 0x7f) || (byte > 0xa0 && byte != 0xad);
}

unsigned char tally_alphabet_byte(size_t i)
{
    bool shown = i < SHOWN;
    size_t left = shown ? i : i - SHOWN, byte = 0;

    while (is_printable(byte) != shown || left-- > 0)
        byte++;
    return (unsigned char)byte;
}

/* The code point that represents a byte. */
static uint32_t letter(unsigned char byte)
{
    uint32_t before = 0;

    if (is_printable(byte)) return byte;
    for (size_t b = 0; b < byte; b++)
        before += !is_printable(b);
    return OTHERS + before;
}

size_t tally_alphabet_write(const char *bytes, size_t n, char *to)
{
    size_t used = 0;

    for (size_t i = 0; i < n; i++) {
        uint32_t c = letter((unsigned char)bytes[i]);

        if (c < 0x80) {
            to[used++] = (char)c;
        } else {
            to[used++] = (char)(0xc0 | c >> 6);
            to[used++] = (char)(0x80 | (c & 0x3f));
        }
    }
    to[used] = '\0';
    return used;
}

size_t tally_alphabet_read(const char *text, size_t n, char *to)
{
    const char *end = text + n;
    size_t used = 0;
    uint32_t code;

    while (text < end) {
        size_t length = tally_character_next(text, end, &code);

        if (code < OTHERS && is_printable(code)) {
            to[used++] = (char)code;
        } else if (code >= OTHERS && code < OTHERS + 256 - SHOWN) {
            to[used++] = (char)tally_alphabet_byte(SHOWN + code - OTHERS);
        } else {
            for (size_t i = 0; i < length; i++)
                to[used++] = text[i];
        }
        text += length;
    }
    return used;
}
