/* text.h — appends formatted text, numbers and escaped words to a buffer. */

#ifndef TALLY_CLI_REPORT_TEXT_H
#define TALLY_CLI_REPORT_TEXT_H

#include "base/strbuf.h"

void report_add(tally_strbuf *t, const char *format, ...) TALLY_PRINTF(2, 3);

/* For HTML and SVG, in text and in attributes: & < > " ' and whatever XML forbids. */
void report_add_escaped(tally_strbuf *t, const char *words);

/* For a cell of a Markdown table: as for HTML, and | ` * _ [ ] \ stay themselves; so do
 * quotes, as nothing is written into attributes. */
void report_add_markdown(tally_strbuf *t, const char *words);

/* The fewest digits that are read back as the same number: 0.94; "nan", "inf". */
void report_add_exact(tally_strbuf *t, double x);

/* For people: "72,255,840", "0.1207"; four digits, and all before the point. */
void report_add_number(tally_strbuf *t, double x);

#endif
