/* graph.h — what commands need of the source graph besides its samples. */

#ifndef TALLY_DATA_GRAPH_GRAPH_H
#define TALLY_DATA_GRAPH_GRAPH_H

#include "base/file.h"
#include "data/graph/node_ids.h"

/* Changes the options of the source so that its test set is every node, in the order of the file. */
void tally_graph_select_all_nodes(void *chosen);

/* id <- the ID of the node that is this row of a split. */
void tally_graph_node_id(const tally_source *s, tally_split split, size_t row,
                         char id[TALLY_NODE_ID_MAX]);

/* The share of a sample's features that are scaled down, since the neighbors do not help. */
double tally_graph_unused_share(const char *schema);

/* Whether the path is a data set of OGB, or its folder raw. */
bool tally_path_is_ogb(const char *path);

/* folder <- the folder split of such a path; false if it has none. */
bool tally_ogb_find_splits(const char *path, char folder[TALLY_PATH_MOST]);

#endif
