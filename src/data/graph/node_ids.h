/* node_ids.h — the IDs of a graph's nodes. */

#ifndef TALLY_DATA_GRAPH_NODE_IDS_H
#define TALLY_DATA_GRAPH_NODE_IDS_H

#include "data/graph/graph_parse.h"
#include "data/tabular/csv/records.h"

enum { TALLY_NODE_ID_MAX = 4096 }; /* bytes, with the NUL */

/* id <- the ID in a cell; "" if the cell is empty, too long or no text. */
void tally_node_id_read(const tally_cell *cell, char id[TALLY_NODE_ID_MAX]);

/* The node with this ID, or TALLY_ABSENT. */
uint32_t tally_node_find(const tally_edges *g, const char *id);

void tally_node_id(const tally_edges *g, size_t node, char id[TALLY_NODE_ID_MAX]);

#endif
