/* unusable.c — counts and names the rows that are skipped because of an error.
 *
 * Errors in more than a tenth of the rows suggest that the file is misread, and end the run. */

#include "data/rows/unusable.h"

#include "data/note.h"

#include <stdio.h>
#include <string.h>

enum { USABLE_MIN = 3, EARLY_CHECK = 100 };

void tally_row_list_add(tally_name_list *l, const char *file, size_t line)
{
    char place[sizeof *l->name];

    snprintf(place, sizeof place, "%.120s:%zu", basename(file), line);
    tally_name_list_add(l, place, NULL);
}

void tally_row_list_withhold(tally_name_list *l)
{
    memset(l->name, 0, sizeof l->name);
    for (size_t i = 0; i < l->count && i < TALLY_NAMES_KEPT; i++)
        strcpy(l->name[i], "one on another host");
}

void tally_unusable_withhold(tally_unusable_rows *u)
{
    const size_t count = u->places.count;

    *u = (tally_unusable_rows){u->usable, .places.count = count};
    tally_row_list_withhold(&u->places);
    if (count)
        strcpy(
            u->first,
            "another host has a malformed row, which a run on that host alone names");
}

tally_status tally_unusable_check(const tally_unusable_rows *u)
{
    const size_t count = u->places.count;

    if (count == 1 && u->usable < USABLE_MIN) return TALLY_FAIL(FORMAT, "%s", u->first);
    if (count <= 1 || 9 * count <= u->usable) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s (%zu rows are unusable, too many to skip)", u->first,
                      count);
}

tally_status tally_unusable_add(tally_unusable_rows *u, const char *file, size_t line)
{
    if (!u) return TALLY_FORMAT;
    if (!u->places.count)
        snprintf(u->first, sizeof u->first, "%s", tally_error_sentence());
    tally_error_clear();
    if (u->places.count < TALLY_NAMES_KEPT) u->line[u->places.count] = line;
    tally_row_list_add(&u->places, file, line);
    return !u->is_continued && u->places.count > EARLY_CHECK + u->usable
               ? tally_unusable_check(u)
               : TALLY_OK;
}

void tally_unusable_warn(const tally_unusable_rows *u, tally_source *s)
{
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (u->places.count == 1)
        tally_note_warn(s, "skipped 1 unusable row (%s)", u->first);
    if (u->places.count > 1)
        tally_note_warn(s, "skipped %zu unusable rows: %s (%s)", u->places.count,
                        tally_name_list_print(&u->places, 3, names), u->first);
}
