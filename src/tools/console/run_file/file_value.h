/* file_value.h — a value as a line of a run file has it. */

#ifndef TALLY_TOOLS_CONSOLE_RUN_FILE_FILE_VALUE_H
#define TALLY_TOOLS_CONSOLE_RUN_FILE_FILE_VALUE_H

#include "base/strbuf.h"

/* Appends the value of the text after "name =".  Returns TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_file_value_parse(const char *text, tally_strbuf *value);

/* Appends and returns a text that is parsed as this value. */
const char *tally_file_value_print(const char *value, tally_strbuf *text);

#endif
