/* unicode.c — UTF-8 and white space, against ICU. */

#include "data/unicode/unicode.h"

#include "base/locale/utf8.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <string.h>
#include <unicode/uchar.h>
#include <unicode/utf8.h>

enum { CODES = 0x110000 };

Test(unicode, every_code_point_is_encoded_and_spaced_as_by_icu)
{
    for (uint32_t c = 0; c <= CODES; c++) {
        uint8_t ours[TALLY_UTF8_MAX], theirs[TALLY_UTF8_MAX];
        const size_t n = tally_utf8_write(ours, c);
        size_t length = 0;
        uint32_t back = c;

        if (U8_LENGTH(c)) U8_APPEND_UNSAFE(theirs, length, c);
        if (n != length || memcmp(ours, theirs, n) != 0 ||
            (n && tally_utf8_read((const char *)ours, n, &back) != n) || back != c ||
            tally_unicode_is_space(c) != u_isUWhiteSpace((UChar32)c))
            cr_fatal("U+%04X", c);
    }
}

Test(unicode, ill_formed_bytes_are_those_of_icu)
{
    static const uint8_t tails[] = {0x7f, 0x80, 0xbf, 0xc0};

    for (uint32_t i = 0; i < 1 << 20; i++) {
        const uint8_t bytes[] = {i >> 12, i >> 4 & 0xff, tails[i >> 2 & 3],
                                 tails[i & 3]};
        const size_t n = i % 7 < 4 ? 4 : i % 7 - 3;
        size_t length = 0;
        uint32_t ours;
        UChar32 theirs;

        U8_NEXT(bytes, length, n, theirs);
        if (tally_utf8_read((const char *)bytes, n, &ours) != (theirs < 0 ? 0 : length))
            cr_fatal("case %x", i);
    }
}
