/* alphabet.c — GPT-2's mapping of bytes to printable characters.
 *
 *     21..7E, A1..AC, AE..FF     the character of that code: "a" is a
 *     the 68 others, in order    U+0100, U+0101, ...: a space is U+0120
 *
 * Radford et al., Language Models are Unsupervised Multitask Learners, 2019:
 * bytes_to_unicode of their encoder.py, which also gives the order of their first 256
 * tokens. */

#include "data/text/alphabet.h"

#include "base/locale/utf8.h"
#include "data/text/characters.h"

#include <string.h>

enum { SHOWN = 188, OTHERS = 0x100 };

static bool is_printable(size_t byte)
{
    return (byte > 0x20 && byte < 0x7f) || (byte > 0xa0 && byte != 0xad);
}

/* The bytes in GPT-2's order are these runs: three printable ones, then the others. */
static const struct {
    size_t first, count;
} runs[] = {
    {0x21, 94},
    {0xa1, 12},
    {0xae, 82},
    {0x00, 33},
    {0x7f, 34},
    {0xad, 1 }
};

unsigned char tally_alphabet_byte(size_t i)
{
    size_t k = 0;

    while (k + 1 < sizeof runs / sizeof *runs && i >= runs[k].count)
        i -= runs[k++].count;
    return (unsigned char)(runs[k].first + i);
}

/* The code point that represents a byte. */
static uint32_t letter(unsigned char byte)
{
    if (is_printable(byte)) return byte;
    return OTHERS + (byte <= 0x20 ? byte : byte <= 0xa0 ? 33u + byte - 0x7f : 67u);
}

tally_passage tally_alphabet_write(tally_passage bytes, tally_strbuf *to)
{
    to->n = 0;
    uint8_t *text = tally_strbuf_extend(to, 2 * bytes.n);

    to->n = 0;
    for (size_t i = 0; text && i < bytes.n; i++)
        to->n += tally_utf8_write(text + to->n, letter((unsigned char)bytes.at[i]));
    if (text) text[to->n] = '\0';
    return tally_strbuf_text(to);
}

void tally_alphabet_read(tally_passage text, tally_strbuf *to)
{
    char *out = tally_strbuf_extend(to, text.n);
    uint32_t code;

    if (!out) return;
    for (const char *p = text.at, *end = p + text.n; p < end;) {
        const size_t length = tally_character_next(p, end, &code);

        if (code < OTHERS && is_printable(code))
            *out++ = (char)code;
        else if (code >= OTHERS && code < OTHERS + 256 - SHOWN)
            *out++ = (char)tally_alphabet_byte(SHOWN + code - OTHERS);
        else
            out = mempcpy(out, p, length);
        p += length;
    }
    *out = '\0';
    to->n = (size_t)(out - (char *)to->at);
}
