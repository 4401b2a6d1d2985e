/* file_value.c — a value as a line of a run file has it.
 *
 *     runs/a  # a comment        "try #2"        'it''s'        ~/runs/a        $'two\nlines' */

#include "tools/console/run_file/file_value.h"

#include <ctype.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Without a comment, which follows a blank, and without the blanks at the end. */
static size_t plain_length(const char *text)
{
    size_t n = 0;

    while (text[n] &&
           !(n && isblank((unsigned char)text[n - 1]) && strchr("#;", text[n])))
        n++;
    while (n && isspace((unsigned char)text[n - 1]))
        n--;
    return n;
}

/* end: where the closing quote should be. */
static tally_status check_end(const char *text, const char *end,
                              const tally_strbuf *value)
{
    if (*end && plain_length(end) == 1) return tally_strbuf_status(value);
    return TALLY_FAIL(OPTION, "%.200s starts with a quote, but does not end with it",
                      text);
}

static tally_status parse_quoted(const char *text, tally_strbuf *value)
{
    const char *p = text + 1;

    for (; *p && (*p != *text || p[1] == *text); p += 1 + (*p == *text))
        tally_strbuf_add(value, p, 1);
    return check_end(text, p, value);
}

/* The characters that $'...' writes after a backslash, and how. */
static const char escaped[] = "\n\r\\'", escapes[] = "nr\\'";

static tally_status parse_escaped(const char *text, tally_strbuf *value)
{
    const char *p = text + 2;

    for (; *p && *p != '\''; p++) {
        const char *escape = *p == '\\' && p[1] ? strchr(escapes, p[1]) : NULL;

        tally_strbuf_add(value, escape ? &escaped[escape - escapes] : p, 1);
        p += escape != NULL;
    }
    return check_end(text, p, value);
}

/* Replaces ~ or ~user at the start of a value. */
static tally_status expand_home(tally_passage text, tally_strbuf *value)
{
    const size_t n = *text.at == '~' ? strcspn(text.at, "/") : 0;
    char user[256];

    snprintf(user, sizeof user, "%.*s", (int)n, text.at);
    const struct passwd *entry = n > 1 ? getpwnam(user + 1) : NULL;
    const char *home = n == 1 ? getenv("HOME") : entry ? entry->pw_dir : user;

    if (!home) return TALLY_FAIL(OPTION, "~ stands for HOME, which is not set");
    tally_strbuf_add_text(value, home);
    tally_strbuf_add(value, text.at + n, text.n - n);
    return tally_strbuf_status(value);
}

static bool has_variable(const char *text)
{
    for (const char *p = text; (p = strchr(p, '$')); p++)
        if (isupper((unsigned char)p[1]) || p[1] == '{') return true;
    return false;
}

tally_status tally_file_value_parse(const char *text, tally_strbuf *value)
{
    const char *start = text + strspn(text, " \t");
    TALLY_SCOPED_STRBUF plain = {0};

    if (*start == '\'') return parse_quoted(start, value);
    if (strncmp(start, "$'", 2) == 0) return parse_escaped(start, value);
    if (*start == '"')
        TALLY_TRY(parse_quoted(start, &plain));
    else if (*start != ';' || start == text)
        tally_strbuf_add(&plain, start, plain_length(start));
    TALLY_TRY(tally_strbuf_status(&plain));
    if (has_variable(tally_strbuf_text(&plain).at))
        return TALLY_FAIL(
            OPTION,
            "run files do not expand the variable in %.200s; give it on the command line, or put a literal $ in single quotes",
            start);
    return expand_home(tally_strbuf_text(&plain), value);
}

static const char *print_escaped(const char *value, tally_strbuf *text)
{
    tally_strbuf_add_text(text, "$'");
    for (const char *p = value; *p; p++) {
        const char *special = strchr(escaped, *p);

        if (special) tally_strbuf_add_text(text, "\\");
        tally_strbuf_add(text, special ? &escapes[special - escaped] : p, 1);
    }
    tally_strbuf_add_text(text, "'");
    return tally_strbuf_text(text).at;
}

const char *tally_file_value_print(const char *value, tally_strbuf *text)
{
    if (strpbrk(value, "\n\r") || strncmp(value, "$'", 2) == 0)
        return print_escaped(value, text);
    const bool quoted =
        strspn(value, "\"'~; \t") || value[plain_length(value)] || has_variable(value);

    tally_strbuf_add_text(text, quoted ? "'" : "");
    tally_strbuf_add_replacing(text, tally_passage_of(value), "'", quoted ? "''" : "'");
    tally_strbuf_add_text(text, quoted ? "'" : "");
    return tally_strbuf_text(text).at;
}
