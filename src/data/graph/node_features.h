/* node_features.h — what a sample has of a node's columns and of the graph's edges. */

#ifndef TALLY_DATA_GRAPH_NODE_FEATURES_H
#define TALLY_DATA_GRAPH_NODE_FEATURES_H

#include "data/graph/graph_parse.h"

#include <jansson.h>

/* ---- scaling.c ---- */

#define TALLY_NODE_SCALES "auto|none|standard"

enum { TALLY_NODE_SCALE_AUTO, TALLY_NODE_SCALE_NONE, TALLY_NODE_SCALE_STANDARD };

/* Adds the key "scaling" to an object, unless the features stay as they are. */
tally_status tally_node_scaling_fit(const tally_csr *features, int scale, json_t *to);

/* Returns TALLY_FORMAT if the scaling is for another number of columns. */
tally_status tally_node_scaling_apply(tally_csr *features, const json_t *scaling);

/* ---- embedding.c ---- */

enum { TALLY_EMBEDDING_WIDTH = 320 };

/* Whether there is no column, or only the constant one that PyG uses for that. */
bool tally_node_features_are_absent(const tally_csr *features);

/* x: count × TALLY_EMBEDDING_WIDTH <- features of these nodes that depend only on the edges and the IDs. */
tally_status tally_embed_nodes(const tally_edges *g, const uint32_t *node, size_t count,
                               tally_real *x);

/* For "embedding": "propagated": replaces the features by 64 such ones, which are then propagated. */
tally_status tally_node_features_embed(tally_edges *g);

#endif
