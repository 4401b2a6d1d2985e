/* nested.h — splits the lists of numbers and the objects of a table into columns, in any format.
 *
 * The items of a column v are the columns v[0], v[1], ..., or v.x, v.y, ...  The file gets them as absent
 * columns, whose cells are filled for each row.  The names in a schema alone say what is split. */

#ifndef TALLY_DATA_TABULAR_CSV_NESTED_H
#define TALLY_DATA_TABULAR_CSV_NESTED_H

#include "data/rows/rows.h"

#include <string.h>

#define TALLY_SPLIT_REASON "split into columns" /* why the schema ignores v itself */

static inline bool tally_column_is_split(const tally_column *c)
{
    return strcmp(c->why, TALLY_SPLIT_REASON) == 0;
}

/* The split columns of an open file.  A zeroed struct has none. */
typedef struct tally_nested {
    json_t *split; /* by name: the column's cell */
    json_t *
        items; /* by path, such as v or v.x: its cell, or an array with those of a list */
    tally_arena texts; /* of the current row */
} tally_nested;

/* Whether a cell is enclosed like a list or an object. */
bool tally_cell_is_nested(const tally_cell *c);

/* A list of strings or numbers as a category: c in the spelling ["a","b"], which `text` holds.  Returns c itself
 * if it is no such list. */
tally_cell tally_cell_respell_list(const tally_cell *c, tally_strbuf *text);

/* Decides from the first rows of a training file which columns are split, unless the request names them.
 * *all <- `names` (NULL: those of the file) with the items after each such column, or NULL if there is none. */
tally_status tally_nested_split(tally_row_reader *file, const char *path,
                                const json_t *names, json_t **all);

/* Adds the columns of the schema that are items of the file's columns. */
tally_status tally_nested_open(tally_nested *n, tally_row_reader *file,
                               const tally_schema *schema);

/* Sets their cells in the current record, which is that row of the batch of `a`, unless that is NULL.
 * Returns TALLY_FORMAT for a value of another shape, or TALLY_MEMORY. */
tally_status tally_nested_fill(tally_nested *n, tally_row_reader *file,
                               const tally_arrow_reader *a, size_t row);

void tally_nested_close(tally_nested *n);

#endif
