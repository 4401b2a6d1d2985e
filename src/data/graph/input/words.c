/* words.c — the remarks that the readers of a graph write, and the names that they recognize. */

#include "base/printable.h"
#include "base/text.h"
#include "data/graph/input/input.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void graph_remark(graph_input *in, const char *format, ...)
{
    char text[sizeof in->remarks / 2];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    tally_printable_make(text);
    if (!strstr(in->remarks, text))
        tally_text_append(in->remarks, sizeof in->remarks,
                          &(size_t){strlen(in->remarks)}, "; %s", text);
}

bool graph_name_is_one_of(const char *name, const char *list)
{
    char key[TALLY_WORD_MOST];

    tally_string_fold(name, key);
    return tally_cell_is_one_of(&(tally_cell){key, (uint32_t)strlen(key)}, list);
}
