/* note.c — the warnings in the note of a source, which --quiet does not hide. */

#include "data/note.h"

#include "base/printable.h"
#include "data/tabular/csv/cells.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const char prefix[] = "warning: ";

void tally_note_warn(tally_source *s, const char *format, ...)
{
    char text[2 * sizeof s->note], warning[TALLY_NOTE_WARNING_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    tally_string_cut(text, warning, sizeof warning);
    tally_printable_make(warning);
    snprintf(text, sizeof text, "%s%s\n%s", prefix, warning, s->note);
    tally_string_cut(text, s->note, sizeof s->note);
}

bool tally_note_take_warning(const char **note, char warning[TALLY_NOTE_WARNING_MAX])
{
    if (strncmp(*note, prefix, strlen(prefix)) != 0) return false;
    const char *text = *note + strlen(prefix);
    const size_t n = strcspn(text, "\n");

    snprintf(warning, TALLY_NOTE_WARNING_MAX, "%.*s", (int)n, text);
    *note = text + n + (text[n] == '\n');
    return true;
}
