/* field.c — a field of the CSV and TSV files that the program writes. */

#include "tools/console/csv/field.h"

#include <string.h>

static bool looks_like_formula(const char *text)
{
    const char first = text[strspn(text, " \t\r\n")];

    return first && strchr("=+-@", first);
}

void cli_csv_add_field(tally_strbuf *line, const char *text, char separator,
                       bool is_literal)
{
    const bool is_quoted = strpbrk(text, "\"\r\n") || strchr(text, separator);

    if (is_quoted) tally_strbuf_add_text(line, "\"");
    if (!is_literal && looks_like_formula(text)) tally_strbuf_add_text(line, "'");
    tally_strbuf_add_replacing(line, tally_passage_of(text), "\"", "\"\"");
    if (is_quoted) tally_strbuf_add_text(line, "\"");
}
