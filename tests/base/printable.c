#include "base/printable.h"

#include "base/status.h"
#include "support/expect.h"

#include <stdio.h>

static void expect_shown(const char *text, const char *shown)
{
    char copy[64];

    snprintf(copy, sizeof copy, "%s", text);
    tally_printable_make(copy);
    cr_assert(eq(str, copy, (char *)shown));
}

Test(printable, letters_of_any_language_stay)
{
    expect_shown("a/b c", "a/b c");
    expect_shown("Größe 数据 \xf0\x9f\x8d\x93", "Größe 数据 \xf0\x9f\x8d\x93");
}

Test(printable, control_characters_become_question_marks)
{
    expect_shown("a\033[31mred\r\n\x7f", "a?[31mred???");
    expect_shown("a\xc2\x9b"
                 "31mred\xc2\x85",
                 "a?31mred?");
    expect_shown("a\xe2\x80\xae"
                 "b\xe2\x81\xa6"
                 "c\xd8\x9c\xe2\x80\x8f",
                 "a?b?c??");
    expect_shown("a\xe2\x80\xa8"
                 "b\xef\xbb\xbf",
                 "a?b?");
}

Test(printable, broken_utf_8_becomes_question_marks)
{
    expect_shown("\xff"
                 "a\xc3",
                 "?a?");
    expect_shown("\xc0\xaf \xe0\x80\xaf \xed\xa0\x80 \xf5\x80\x80\x80",
                 "?? ??? ??? ????");
    expect_shown("\xf0\x9f\x8d", "???");
}

Test(printable, error_messages_are_sanitized)
{
    (void)TALLY_FAIL(FILE, "no %s",
                     "\xc2\x9b"
                     "1m");
    cr_assert(eq(str, (char *)tally_error_sentence(), "no ?1m"));
    tally_error_adopt(TALLY_FILE, "no \xe2\x80\xae");
    cr_assert(eq(str, (char *)tally_error_sentence(), "no ?"));
}
