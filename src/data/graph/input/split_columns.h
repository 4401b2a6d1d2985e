/* split_columns.h — the columns of a table of nodes that say which split a node is in. */

#ifndef TALLY_DATA_GRAPH_INPUT_SPLIT_COLUMNS_H
#define TALLY_DATA_GRAPH_INPUT_SPLIT_COLUMNS_H

#include "data/graph/input/input.h"

/* Positions, or GRAPH_NO_COLUMN.  The column of words wins over the masks. */
typedef struct graph_split_columns {
    size_t words, mask[TALLY_GRAPH_SPLITS];
} graph_split_columns;

static const graph_split_columns graph_no_split_columns = {
    GRAPH_NO_COLUMN, {GRAPH_NO_COLUMN, GRAPH_NO_COLUMN, GRAPH_NO_COLUMN}
};

graph_split_columns graph_find_usual_split(const tally_dialect *d, size_t label);

/* Whether the option split names columns; then *c gets them. */
bool graph_find_named_split(const char *option, const tally_dialect *d,
                            graph_split_columns *c);

/* Appends a value for that option, if features look like a split.  columns: those of a table's schema. */
void graph_suggest_split(const tally_dialect *d, const json_t *columns,
                         tally_strbuf *option);

/* The split in such a name as test, is_test or TestMask, or TALLY_IN_NO_SPLIT. */
int8_t graph_split_in_name(const char *text);

bool graph_has_masks(const graph_split_columns *c);

/* *split <- that of the file's current row.  Counts a row whose masks contradict its word. */
tally_status graph_read_split(const graph_split_columns *c,
                              const tally_row_reader *file, bool has_label,
                              int8_t *split, size_t *conflicts);

#endif
