/* field.h — a field of the CSV and TSV files that the program writes. */

#ifndef TALLY_TOOLS_CONSOLE_CSV_FIELD_H
#define TALLY_TOOLS_CONSOLE_CSV_FIELD_H

#include "base/strbuf.h"

/* Appends a field without its separator, quoted as in RFC 4180.  A text that begins with = + - @ gets
 * a leading apostrophe, so that a spreadsheet does not run it as a formula.  is_literal: it gets none,
 * as a number must not. */
void cli_csv_add_field(tally_strbuf *line, const char *text, char separator,
                       bool is_literal);

#endif
