/* text_columns.h — finds the texts and the label among the columns of a table. */

#ifndef TALLY_DATA_LABELED_TEXT_COLUMNS_H
#define TALLY_DATA_LABELED_TEXT_COLUMNS_H

#include "data/labeled/text_table.h"

/* at <- the columns of the texts, and of the label if it is needed.  A schema without texts
 * learns them from this table.  Returns TALLY_OPTION or TALLY_FORMAT. */
tally_status tally_text_columns_find(size_t at[3], const tally_text_table *t,
                                     const tally_labeled_text *o,
                                     tally_text_schema *schema, bool needs_labels);

/* Appends "text from column review; label from column 2; not used: id". */
void tally_text_columns_describe(const size_t at[3], const tally_text_table *t,
                                 size_t texts, char *text, size_t capacity);

#endif
