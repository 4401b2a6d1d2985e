/* unusable.h — counts and names the rows that are skipped because of an error. */

#ifndef TALLY_DATA_ROWS_UNUSABLE_H
#define TALLY_DATA_ROWS_UNUSABLE_H

#include "tally/source.h"

#include "base/status.h"
#include "data/messages/name_list.h"

/* The record of a split's unusable rows; it starts zeroed. */
typedef struct tally_unusable_rows {
    size_t usable; /* counted by the caller */
    /* is_continued: other rows precede these, so they are not judged early; has no padding. */
    uint64_t is_continued;
    tally_name_list places;
    size_t line[TALLY_NAMES_KEPT];   /* of the first places */
    char first[TALLY_SENTENCE_MOST]; /* error */
} tally_unusable_rows;

/* Records the thread's last error as that of a row.  Returns TALLY_FORMAT if u is NULL, or if
 * most rows have failed. */
tally_status tally_unusable_add(tally_unusable_rows *u, const char *file, size_t line);

/* After the last row: returns the first error if too many rows had one. */
tally_status tally_unusable_check(const tally_unusable_rows *u);

/* Names them in a warning of the source (data/note.h), if there are any. */
void tally_unusable_warn(const tally_unusable_rows *u, tally_source *s);

/* These functions reduce a list to its counts, before it goes to other hosts
 * (blocks/hosts.h). */
void tally_row_list_withhold(tally_name_list *l);
void tally_unusable_withhold(tally_unusable_rows *u);

/* Adds "train.csv:7" to a list. */
void tally_row_list_add(tally_name_list *l, const char *file, size_t line);

#endif
