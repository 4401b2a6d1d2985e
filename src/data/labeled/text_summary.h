/* text_summary.h — the summary of a unit of labeled texts, which text_split.c writes and text_merge.c
 * reads. */

#ifndef TALLY_DATA_LABELED_TEXT_SUMMARY_H
#define TALLY_DATA_LABELED_TEXT_SUMMARY_H

#include "data/labeled/text_split.h"
#include "data/units/lines.h"

/* What the first training file says of the columns. */
typedef struct column_choice {
    char name[3][TALLY_WORD_MOST];
    uint64_t texts, at[3], columns, separator;
    char note[512];
} column_choice;

typedef struct class_count {
    uint64_t rows, line; /* of its first row */
    char name[TALLY_WORD_MOST];
} class_count;

/* The class names of the last file follow it, as JSON. */
typedef struct summary {
    tally_text_counts counts;
    tally_unit_lines lines;
    column_choice choice;
    uint64_t hash, classes;
    class_count class[];
} summary;

static inline bool numbers_classes(const tally_text_schema *s)
{
    return s->target.kind == TALLY_CATEGORY && !s->target.words.closed;
}

/* Puts the columns in the schema, and their description in the source's note. */
tally_status tally_text_adopt_columns(tally_source *source, tally_text_schema *s,
                                      const column_choice *c);

/* Sets the counts, the hash and the classes of p from its store.  Collective. */
tally_status tally_text_split_merge(tally_text_split *p, tally_source *source,
                                    tally_text_schema *schema, bool learns);

#endif
