/* A mark, an option or UTF-8 decides the encoding, and anything else is refused with its line. */

#include "data/io/decoder.h"

#include "base/allocation.h"
#include "data/io/stream.h"
#include "support/expect.h"

#define BYTES(text) text, sizeof(text) - 1

static void expect_text(const char *bytes, size_t count, const char *want)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    expect_ok(tally_text_decode("f", bytes, count, &text, &n));
    cr_assert_str_eq(text, want);
    cr_assert(eq(sz, n, strlen(want)));
}

static tally_status decode(const char *bytes, size_t count)
{
    TALLY_SCOPED char *text = NULL;

    return tally_text_decode("f", bytes, count, &text, &(size_t){0});
}

Test(decoder, a_mark_decides_and_is_dropped)
{
    expect_text(BYTES(""), "");
    expect_text(BYTES("\xef\xbb\xbf"), "");
    expect_text(BYTES("\xef\xbb\xbfxé"), "xé");
    expect_text(BYTES("\xff\xfex\0\xac\x20"), "x€");
    expect_text(BYTES("\xfe\xff\x20\xac\x20\xac"), "€€");
    expect_text(BYTES("\xff\xfe\0\0\xe9\0\0\0"), "é");
    expect_text(BYTES("\0\0\xfe\xff\0\x01\xf3\x53"), "🍓");
}

Test(decoder, nothing_is_guessed)
{
    expect_fail(decode(BYTES("x\ny\nK\xf6ln\n")), FORMAT, "f:3: byte 0xf6");
    expect_fail(decode(BYTES("x\r\ny\r\n\xc3")), FORMAT, "f:3: byte 0xc3");
    expect_fail(decode(BYTES("x\ry\r\xed\xa0\x80")), FORMAT, "f:3: byte 0xed");
    expect_fail(decode(BYTES("\xff\xfe\n\0x")), FORMAT, "f:2: byte 0x78");
    expect_fail(decode(BYTES("x\0y\0")), FORMAT, "UTF-16 without a byte-order mark");
}

static tally_status check_in_pieces(const char *text, size_t piece)
{
    tally_text_decoder d = {"f"};

    for (size_t left = strlen(text), n; left; text += n, left -= n) {
        n = left < piece ? left : piece;
        TALLY_TRY(tally_text_decoder_check(&d, text, n, false));
    }
    return tally_text_decoder_check(&d, text, 0, true);
}

Test(decoder, pieces_may_end_inside_a_character)
{
    for (size_t piece = 1; piece < 20; piece++) {
        expect_ok(check_in_pieces("é\n€🍓\nx🍓é€", piece));
        expect_fail(check_in_pieces("é\n€\xf0\x9f\n\n\nx", piece), FORMAT,
                    "f:2: byte 0xf0");
        expect_fail(check_in_pieces("é\n\n\xe2\x82", piece), FORMAT, "f:3: byte 0xe2");
    }
}

static void expect_stream(const char *bytes, const char *encoding, const char *want)
{
    TALLY_SCOPED_STREAM s = {0};

    expect_ok(
        tally_stream_over(&s, "f", (const uint8_t *)bytes, strlen(bytes), encoding));
    expect_ok(tally_stream_whole(&s));
    cr_assert_str_eq(s.at + s.skip, want);
}

Test(decoder, an_option_holds_for_a_file_without_a_mark)
{
    expect_stream("\xe4\xe0", "windows-1251", "да");
    expect_stream("\xef\xbb\xbfда", "windows-1251", "да");
    expect_stream("\xff\xfe\x34\x04\x30\x04", "windows-1251", "да");
    expect_stream("ca", "windows-1258", "ca");
}

Test(decoder, lines_are_counted_beyond_the_first_window)
{
    enum { SIZE = 3 << 20 };

    TALLY_SCOPED uint8_t *bytes = tally_allocate(SIZE, 1);

    cr_assert(bytes != NULL);
    memset(bytes, '\n', SIZE);
    bytes[SIZE - 2] = 0x81;
    for (int is_named = 0; is_named < 2; is_named++) {
        TALLY_SCOPED_STREAM s = {0};

        expect_ok(tally_stream_over(&s, "f", bytes, SIZE, is_named ? "ASCII" : NULL));
        expect_fail(tally_stream_whole(&s), FORMAT, "f:3145727: byte 0x81");
    }
}
