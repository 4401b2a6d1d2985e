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

#include "base/locale/utf8.h"

#include <string.h>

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
    size_t n = tally_utf8_read(s, strnlen(s, TALLY_UTF8_MAX), &c);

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
