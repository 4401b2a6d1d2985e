/* members.c — the cells of random JSON objects, valid and damaged, against Jansson. */

#include "../../fuzz/json_members.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static unsigned short seed[3] = {1, 2, 3};

static int below(size_t n)
{
    return (int)((size_t)nrand48(seed) % n);
}

#define ADD_ONE_OF(to, list)                                                           \
    tally_strbuf_add_text(to, (list)[below(sizeof(list) / sizeof *(list))])

/* Runs of 0 and 9 carry, and a 5 or 49 after them is near a tie. */
static void add_number(tally_strbuf *to)
{
    static const char *const starts[] = {"0.", "-0.", "0.000", "9.", "1", "-9", "12."};
    static const char *const runs[] = {"0000000", "9999999", "5", "49",
                                       "50",      "1234567", "0", "8"};
    static const char *const ends[] = {"",    "",   "",    "",      "e-5",
                                       "E+3", "e0", "e14", "e-310", "e308"};
    char text[64];

    if (below(2)) {
        snprintf(text, sizeof text, "%.*g", 18 - below(below(2) ? 4 : 18),
                 (erand48(seed) - 0.5) * pow(10, below(40) - 20));
        tally_strbuf_add_text(to, text);
        return;
    }
    ADD_ONE_OF(to, starts);
    for (int n = below(6); n >= 0; n--)
        ADD_ONE_OF(to, runs);
    ADD_ONE_OF(to, ends);
}

static void add_string(tally_strbuf *to)
{
    static const char *const common[] = {
        "a",      "key",       "}, ",     "é",       "€",
        "😀",      "\x7f",      "\\\"",    "\\\\",    "\\/",
        "\\b\\f", "\\n\\r\\t", "\\u00E9", "\\u0041", "\\ud83d\\ude00"};
    static const char *const rare[] = {
        "\\u0000",          "\\u001f", "\\u000a", "\\u0022",  "\\ud83d",
        "\\ude00",          "\\x",     "\t",      "\xc0\x80", "\xed\xa0\x80",
        "\xf4\x90\x80\x80", "\xe2\x82"};

    tally_strbuf_add_text(to, "\"");
    for (int n = below(4); n > 0; n--)
        ADD_ONE_OF(to, common);
    if (!below(50)) ADD_ONE_OF(to, rare);
    tally_strbuf_add_text(to, "\"");
}

static void add_container(tally_strbuf *to, bool is_object, int depth)
{
    static const char *const blanks[] = {"", "", " ", "\r\n\t"};
    static const char *const words[] = {"true",
                                        "false",
                                        "null",
                                        "NaN",
                                        "Infinity",
                                        "-Infinity",
                                        "-0",
                                        "0",
                                        "-0.0",
                                        "[]",
                                        "{}",
                                        "9223372036854775807",
                                        "-9223372036854775808",
                                        "9223372036854775808",
                                        "[1e14,1e14,1e14]"};

    tally_strbuf_add_text(to, is_object ? "{" : "[");
    for (int n = below(4); n >= 0; n--) {
        const int kind = below(depth < 3 ? 8 : 7);

        ADD_ONE_OF(to, blanks);
        if (is_object) add_string(to);
        if (is_object) tally_strbuf_add_text(to, below(2) ? ":" : " : ");
        if (kind < 4)
            add_number(to);
        else if (kind < 6)
            add_string(to);
        else if (kind < 7)
            ADD_ONE_OF(to, words);
        else
            add_container(to, below(2), depth + 1);
        ADD_ONE_OF(to, blanks);
        if (n) tally_strbuf_add_text(to, ",");
    }
    tally_strbuf_add_text(to, is_object ? "}" : "]");
}

Test(members, random_objects_have_the_cells_and_the_errors_of_jansson)
{
    static const char damage[] = "\"\\{}[],:.-+e01 x\x80";

    enum { OBJECTS = 60000 };

    int counts[DIRECT + 1] = {0};

    for (int i = 0; i < OBJECTS; i++) {
        TALLY_SCOPED_STRBUF text = {0};

        add_container(&text, true, 0);
        if (!below(4)) ((char *)text.at)[below(text.n)] = damage[below(sizeof damage)];
        if (!below(40)) text.n = 1 + (size_t)below(text.n);
        const outcome o = compare_with_jansson(tally_strbuf_text(&text));

        if (o == DIFFERENT) cr_fatal("%.*s", (int)text.n, (char *)text.at);
        counts[o]++;
    }
    cr_assert(lt(int, OBJECTS / 2, counts[DIRECT]));
    cr_assert(lt(int, OBJECTS / 50, counts[PARSED]));
    cr_assert(lt(int, OBJECTS / 10, counts[REFUSED]));
}

Test(members, deep_and_wide_values_are_left_to_jansson)
{
    TALLY_SCOPED_STRBUF deep = {0};
    TALLY_SCOPED_STRBUF wide = {0};

    tally_strbuf_add_text(&deep, "{\"a\":");
    tally_strbuf_add_text(&wide, "{\"a\":{");
    for (int i = 0; i < 2000; i++) {
        char member[32];

        snprintf(member, sizeof member, "\"%d\":1.50,", i);
        tally_strbuf_add_text(&wide, member);
        tally_strbuf_add_text(&deep, i < 1000 ? "[" : "]");
    }
    tally_strbuf_add_text(&deep, "}");
    tally_strbuf_add_text(&wide, "\"z\":0}}");
    cr_assert(eq(int, compare_with_jansson(tally_strbuf_text(&deep)), PARSED));
    cr_assert(eq(int, compare_with_jansson(tally_strbuf_text(&wide)), PARSED));
}
