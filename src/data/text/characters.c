/* characters.c — UTF-8 decoding, and GPT-2's pre-tokenization into pieces.
 *
 *     's|'t|'re|'ve|'m|'ll|'d| ?\p{L}+| ?\p{N}+| ?[^\s\p{L}\p{N}]+|\s+(?!\S)|\s+
 *
 * Radford et al., Language Models are Unsupervised Multitask Learners, 2019, as in
 * their encoder.py.  No piece ends inside a character. */

#include "data/text/characters.h"

#include "base/locale/utf8.h"
#include "data/unicode/unicode.h"

#include <string.h>

size_t tally_character_long(const char *p, const char *end, uint32_t *code)
{
    const size_t n = tally_utf8_read(p, (size_t)(end - p), code);

    if (!n) *code = TALLY_BROKEN + (uint32_t)(uint8_t)*p;
    return n ? n : 1;
}

/* ---- pieces ---- */

typedef enum kind { BLANK, LETTER, NUMBER, MARK } kind;

static kind kind_of(uint32_t c)
{
    if (c < 0x80) {
        if ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') return LETTER;
        if (c >= '0' && c <= '9') return NUMBER;
        return c == ' ' || (c >= '\t' && c <= '\r') ? BLANK : MARK;
    }
    if (c >= TALLY_BROKEN) return MARK;
    if (tally_unicode_is_space(c)) return BLANK;
    const tally_unicode_class group = tally_unicode_class_of(c);

    if (group == TALLY_UNICODE_LETTER) return LETTER;
    return group == TALLY_UNICODE_NUMBER ? NUMBER : MARK;
}

/* Skips characters of kind k; *last <- the start of the last one. */
static const char *skip(const char *p, const char *end, kind k, const char **last)
{
    uint32_t code;

    while (p < end) {
        size_t n = tally_character_next(p, end, &code);

        if (kind_of(code) != k) break;
        *last = p;
        p += n;
    }
    return p;
}

/* Length of a contraction such as 's or 're; 0: none. */
static size_t contraction(const char *p, const char *end)
{
    static const char *const contractions[] = {"'s", "'t",  "'re", "'ve",
                                               "'m", "'ll", "'d"};

    for (size_t i = 0; *p == '\'' && i < sizeof contractions / sizeof *contractions;
         i++) {
        size_t n = strlen(contractions[i]);

        if (n <= (size_t)(end - p) && memcmp(p, contractions[i], n) == 0) return n;
    }
    return 0;
}

size_t tally_piece_next(const char *p, const char *end)
{
    const char *word = p + (*p == ' ' && p + 1 < end), *last = p;
    size_t n = contraction(p, end);
    uint32_t code;

    if (n) return n;
    tally_character_next(word, end, &code);
    kind k = kind_of(code);
    if (k != BLANK) return (size_t)(skip(word, end, k, &last) - p);
    /* The last white-space character goes to the following piece. */
    const char *stop = skip(p, end, BLANK, &last);
    return (size_t)((stop < end && last > p ? last : stop) - p);
}

/* ---- white space ---- */

tally_passage tally_trim_start(tally_passage text)
{
    const char *last, *p = skip(text.at, text.at + text.n, BLANK, &last);

    return (tally_passage){p, text.n - (size_t)(p - text.at)};
}

tally_passage tally_trim_end(tally_passage text)
{
    while (text.n > 0) {
        size_t last = text.n - 1;
        uint32_t code;

        while (last > 0 && text.n - last < 4 && (text.at[last] & 0xc0) == 0x80)
            last--;
        const size_t n = tally_character_next(text.at + last, text.at + text.n, &code);

        if (last + n != text.n || kind_of(code) != BLANK) break;
        text.n = last;
    }
    return text;
}
