/* note.h — the warnings in the note of a source, which --quiet does not hide.
 *
 * Each is a line "warning: ..." before the summary. */

#ifndef TALLY_DATA_NOTE_H
#define TALLY_DATA_NOTE_H

#include "tally/source.h"

#include "base/status.h"

enum { TALLY_NOTE_WARNING_MAX = 320 };

/* Call it once the summary is written, whose end may be cut. */
void tally_note_warn(tally_source *s, const char *format, ...) TALLY_PRINTF(2, 3);

/* Moves *note past its first warning; false if only the summary is left. */
bool tally_note_take_warning(const char **note, char warning[TALLY_NOTE_WARNING_MAX]);

#endif
