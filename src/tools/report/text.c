/* text.c — appends formatted text, numbers and escaped words to a buffer. */

#include "tools/report/text.h"

#include "base/printable.h"

#include <limits.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void report_add(tally_strbuf *t, const char *format, ...)
{
    va_list arguments, again;

    va_start(arguments, format);
    va_copy(again, arguments);
    int n = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    char *to = n < 0 ? NULL : tally_strbuf_extend(t, (size_t)n);
    if (to) vsnprintf(to, (size_t)n + 1, format, again);
    va_end(again);
}

static const char *entity(char c)
{
    static const char *const entities[UCHAR_MAX + 1] = {['&'] = "&amp;",
                                                        ['<'] = "&lt;",
                                                        ['>'] = "&gt;",
                                                        ['"'] = "&quot;",
                                                        ['\''] = "&#39;"};

    return entities[(unsigned char)c];
}

/* `guarded`: characters that get a number of their own; `plain`: those that need no
 * name here. */
static void add_guarded(tally_strbuf *t, const char *words, const char *guarded,
                        const char *plain)
{
    while (*words) {
        bool shown;
        size_t n = tally_printable_next(words, &shown);
        const char *name = strchr(plain, *words) ? NULL : entity(*words);

        if (!shown && *words != '\t' && *words != '\n')
            report_add(t, "\xef\xbf\xbd"); /* U+FFFD */
        else if (name)
            report_add(t, "%s", name);
        else if (n == 1 && strchr(guarded, *words))
            report_add(t, "&#%d;", *words);
        else
            tally_strbuf_add(t, words, n);
        words += n;
    }
}

void report_add_escaped(tally_strbuf *t, const char *words)
{
    add_guarded(t, words, "", "");
}

void report_add_markdown(tally_strbuf *t, const char *words)
{
    add_guarded(t, words, "|`*_[]\\\n", "'\"");
}

void report_add_exact(tally_strbuf *t, double x)
{
    char digits[40];

    for (int precision = 15; precision <= 17; precision++) {
        snprintf(digits, sizeof digits, "%.*g", precision, x);
        if (!isfinite(x) || strtod(digits, NULL) == x) break;
    }
    report_add(t, "%s", digits);
}

/* 72255840 -> "72,255,840". */
static void add_grouped(tally_strbuf *t, const char *digits)
{
    size_t n = strlen(digits);

    for (size_t i = 0; i < n; i++) {
        if (i > 0 && (n - i) % 3 == 0 && digits[i - 1] != '-') report_add(t, ",");
        report_add(t, "%c", digits[i]);
    }
}

void report_add_number(tally_strbuf *t, double x)
{
    char digits[40];

    if (isnan(x)) {
        report_add(t, "not a number");
    } else if (fabs(x) < 1e15 && (fabs(x) >= 999.95 || floor(x) >= x)) {
        snprintf(digits, sizeof digits, "%.0f", x);
        add_grouped(t, digits);
    } else {
        report_add(t, "%.4g", x);
    }
}
