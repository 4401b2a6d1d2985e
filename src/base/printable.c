/* printable.c — sanitizes untrusted text for display.
 *
 *     00..1F, 7F         C0 controls: ESC starts a terminal escape sequence
 *     U+0080..U+009F     C1 controls: U+009B is ESC [
 *     U+200E..200F, 061C, 202A..202E, 2066..2069    bidirectional controls
 *     U+2028, U+2029     line and paragraph separators
 *     U+FEFF, U+FFFE, U+FFFF, broken UTF-8          not characters
 *
 * The Unicode Standard 15, sections 3.9 (well-formed UTF-8) and 23. */

#include "base/printable.h"

#include <stdint.h>
#include <string.h>

/* Decodes the character at s into *c and returns its length; 0 if it is ill-formed. */
static size_t decode(const unsigned char *s, uint32_t *c)
{
    size_t n = *s < 0x80 ? 1 : *s < 0xc2 ? 0 : *s < 0xe0 ? 2 : *s < 0xf0 ? 3 : 4;

    if (n == 0 || *s > 0xf4) return 0;
    *c = n == 1 ? *s : *s & (0x7fu >> n);
    for (size_t i = 1; i < n; i++) {
        if ((s[i] & 0xc0) != 0x80) return 0;
        *c = *c << 6 | (s[i] & 0x3f);
    }
    bool too_long = (n == 3 && *c < 0x800) || (n == 4 && *c < 0x10000);
    bool surrogate = *c >= 0xd800 && *c < 0xe000;
    return too_long || surrogate || *c > 0x10ffff ? 0 : n;
}

static bool is_printable(uint32_t c)
{
    if (c < 0x20 || (c >= 0x7f && c < 0xa0)) return false;
    if (c == 0x61c || c == 0x200e || c == 0x200f) return false;
    if (c >= 0x2028 && c <= 0x202e) return false;
    if (c >= 0x2066 && c <= 0x2069) return false;
    return c != 0xfeff && c != 0xfffe && c != 0xffff;
}

size_t tally_printable_next(const char *s, bool *shown)
{
    uint32_t c = 0;
    size_t n = decode((const unsigned char *)s, &c);

    *shown = n > 0 && is_printable(c);
    return n ? n : 1;
}

void tally_printable_make(char *text)
{
    char *to = text;
    bool shown;

    for (const char *from = text; *from;) {
        size_t n = tally_printable_next(from, &shown);

        if (shown)
            memmove(to, from, n);
        else
            *to = '?';
        to += shown ? n : 1;
        from += n;
    }
    *to = '\0';
}
