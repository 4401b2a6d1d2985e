/* unicode.c — UTF-8 and the substitute for ICU, both against ICU. */

#include "data/unicode/unicode.h"

#include "data/unicode/utf8.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <string.h>
#include <unicode/uchar.h>
#include <unicode/utf8.h>

/* The library has icu.c, so the substitute gets other names. */
#define tally_unicode_has_icu    substitute_has_icu
#define tally_unicode_check_cell substitute_check_cell
#define tally_unicode_compose    substitute_compose
#define tally_unicode_fold       substitute_fold
#define tally_unicode_in_number  substitute_in_number
#define tally_unicode_check_text substitute_check_text
#define tally_unicode_class_of   substitute_class_of
#define tally_unicode_lower      substitute_lower
#define tally_unicode_normalize  substitute_normalize
#include "data/unicode/no_icu.c" /* NOLINT(bugprone-suspicious-include) */
#undef tally_unicode_compose
#undef tally_unicode_fold
#undef tally_unicode_in_number
#undef tally_unicode_class_of
#undef tally_unicode_lower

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

/* A character that passes the quick check and is a starter leaves any such string in NFC. */
static bool agrees(uint32_t c)
{
    char ours[TALLY_UNICODE_WORD_MAX] = "A", theirs[TALLY_UNICODE_WORD_MAX];
    const size_t n = tally_utf8_write(ours + 1, c);

    tally_utf8_write(ours + 1 + n, c);
    memcpy(theirs, ours, sizeof ours);
    return u_getIntPropertyValue((UChar32)c, UCHAR_NFC_QUICK_CHECK) == 1 &&
           u_getCombiningClass((UChar32)c) == 0 && substitute_compose(ours) &&
           substitute_fold(ours) && tally_unicode_fold(theirs) &&
           strcmp(ours, theirs) == 0 &&
           (c < 0x80 || (c > 0xff00 && c < 0xff5f) ||
            substitute_in_number(c) == tally_unicode_in_number(c));
}

Test(unicode, the_substitute_treats_each_character_that_it_accepts_as_icu_does)
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        cr_assert(i == 0 || known[i - 1].last < known[i].first);
        for (uint32_t c = i ? known[i].first : 1; c <= known[i].last; c++)
            if (!agrees(c)) cr_fail("U+%04X", c);
    }
    for (uint32_t c = 0; c < 0x80; c++)
        cr_assert(substitute_class_of(c) == tally_unicode_class_of(c) &&
                      substitute_lower(c) == tally_unicode_lower(c),
                  "U+%04X", c);
}

Test(unicode, the_substitute_accepts_windows_1252_and_refuses_combining_marks)
{
    cr_assert(
        substitute_check_cell(tally_passage_of("€‚ƒ„…†‡ˆ‰Š‹ŒŽ‘’“”•–—˜™š›œžŸ caf\xe9"),
                              "") == TALLY_OK);
    for (uint32_t c = 0; c < 0x100; c++)
        cr_assert(find(c) != NULL);
    cr_assert(substitute_check_cell(tally_passage_of("cafe\u0301"), "x.csv") ==
              TALLY_UNSUPPORTED);
    cr_assert(strstr(tally_error_sentence(), "U+0301 in x.csv needs ICU") != NULL);
}
