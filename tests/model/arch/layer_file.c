#include "model/arch/layer_file.h"

#include "support/expect.h"

#include <stdio.h>
#include <string.h>

/* The specs with their line numbers: "1 conv:out=16;2 relu;". */
static void read_lines(const void *bytes, size_t n, char text[256])
{
    tally_lines l;
    size_t used = 0;

    expect_ok(tally_lines_read(&l, "net.txt", bytes, n));
    text[0] = '\0';
    for (size_t i = 0; i < l.count; i++)
        used += (size_t)snprintf(text + used, 256 - used, "%zu %s;", l.at[i].number,
                                 l.at[i].spec);
    tally_lines_close(&l);
}

static void expect_lines(const char *file, const char *want)
{
    char got[256];

    read_lines(file, strlen(file), got);
    cr_expect_str_eq(got, want, "%s", file);
}

Test(lines, are_specs_of_layers)
{
    expect_lines("conv out=16 size=3\nrelu\ndense out=10\n",
                 "1 conv:out=16,size=3;2 relu;3 dense:out=10;");
}

Test(lines, may_end_in_any_way)
{
    const char *want = "1 relu;3 dense:out=10;";

    expect_lines("relu\n\ndense out=10", want);
    expect_lines("relu\r\n\r\ndense out=10\r\n", want);
    expect_lines("relu\r\rdense out=10\r", want);
}

Test(lines, may_have_comments_blanks_and_capitals)
{
    expect_lines("# a net\n\t Conv  OUT = 16,\tsize= 3 # 3 by 3\n  \n#\nReLU",
                 "2 conv:out=16,size=3;5 relu;");
    expect_lines("conv:out=16,size=3", "1 conv:out=16,size=3;");
}

Test(lines, may_begin_with_a_mark)
{
    expect_lines("\xef\xbb\xbfrelu", "1 relu;");
}

Test(lines, may_be_wide)
{
    static const char little[] = "\xff\xfer\0e\0l\0u\0\r\0\n\0t\0a\0n\0h\0 \0#\0\x13 ";
    static const char big[] = "\xfe\xff\0r\0e\0l\0u\0\n\0t\0a\0n\0h";
    char got[256];

    read_lines(little, sizeof little - 1, got);
    cr_expect_str_eq(got, "1 relu;2 tanh;");
    read_lines(big, sizeof big - 1, got);
    cr_expect_str_eq(got, "1 relu;2 tanh;");
}

Test(lines, must_be_there)
{
    tally_lines l;

    expect_fail(tally_lines_read(&l, "net.txt", (const uint8_t *)"# none\n", 7), FORMAT,
                "net.txt contains no layer");
    tally_lines_close(&l);
    expect_fail(tally_lines_read(&l, "net.txt", (const uint8_t *)"", 0), FORMAT,
                "net.txt contains no layer");
    tally_lines_close(&l);
}

Test(lines, must_be_text)
{
    tally_lines l;

    expect_fail(tally_lines_read(&l, "net.bin", (const uint8_t *)"relu\0\n", 6), FORMAT,
                "net.bin has NUL bytes");
    tally_lines_close(&l);
}
