/* columns.h — the features of a table with dates or embedded columns, in ONNX. */

#ifndef TALLY_TOOLS_EXPORT_COLUMNS_H
#define TALLY_TOOLS_EXPORT_COLUMNS_H

#include "data/schema.h"
#include "tools/export/sparse.h"

/* x: batch × the columns in use, with numbers scaled.  Returns TALLY_MEMORY. */
tally_status onnx_encode_columns(onnx_graph *g, const tally_schema *schema,
                                 onnx_value x, onnx_sparse *entries);

/* batch × features. */
onnx_value onnx_scatter_entries(onnx_graph *g, const onnx_sparse *entries,
                                size_t features);

#endif
