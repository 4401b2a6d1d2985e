/* node_features.h — prepares the features of a graph's nodes for propagation. */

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

/* Whether there is no column, or only the constant one that PyG uses for that. */
bool tally_node_features_are_absent(const tally_csr *features);

/* Replaces the features by ones that depend only on the edges and the IDs. */
tally_status tally_node_features_embed(tally_edges *g);

#endif
