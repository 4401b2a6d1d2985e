/* columns.h — the features of a table with dates or embedded columns, in ONNX. */

#ifndef TALLY_TOOLS_EXPORT_COLUMNS_H
#define TALLY_TOOLS_EXPORT_COLUMNS_H

#include "data/schema.h"
#include "tools/export/sparse.h"

#include <jansson.h>

/* The schema as an ONNX file has it.  If some "words" of a column are numbers, all of them follow again as
 * strings, so a program may look up a value or its text.  NULL if json is, or memory is short. */
char *onnx_print_schema(const tally_schema *schema, const json_t *json);

/* x <- the index of each category among the first half of such words.  Returns TALLY_MEMORY. */
tally_status onnx_merge_repeated_words(onnx_graph *g, const tally_schema *schema,
                                       onnx_value *x);

/* x, with NaN where it has the "empty" of that schema for a number with an indicator or levels. */
onnx_value onnx_mark_missing(onnx_graph *g, const tally_schema *schema, onnx_value x);

/* Sets the text if -1 does not mean a missing category in some column. */
void onnx_warn_of_missing(const tally_schema *schema, char *text, size_t capacity);

/* Whether the features need onnx_encode_columns. */
bool onnx_needs_entries(const tally_schema *schema);

/* raw, x: batch × the columns in use, before and after numbers are scaled.  Returns TALLY_MEMORY. */
tally_status onnx_encode_columns(onnx_graph *g, const tally_schema *schema,
                                 onnx_value raw, onnx_value x, onnx_sparse *entries);

/* batch × features. */
onnx_value onnx_scatter_entries(onnx_graph *g, const onnx_sparse *entries,
                                size_t features);

#endif
