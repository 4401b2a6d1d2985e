/* graph_parse.h — a graph with features and labels at its nodes, and who of the nodes
 * trains, validates and tests. */

#ifndef TALLY_DATA_GRAPH_PARSE_H
#define TALLY_DATA_GRAPH_PARSE_H

#include "tally/source.h"

#include "data/graph/csr.h"
#include "data/text/lexicon.h"

enum { TALLY_NO_LABEL = -1, TALLY_IN_NO_SPLIT = -1 };

/* A reader gets a zeroed struct in which the first two fields are set. */
typedef struct tally_edges {
    bool is_directed;   /* features flow only from an edge's source to its target */
    bool skips_labels;  /* labels and splits are not read */
    tally_csr s;        /* renormalised adjacency: nodes × nodes */
    tally_csr features; /* H: nodes × columns; there may be no columns */
    size_t edges;       /* distinct ones, loops left out */
    int32_t *label;     /* owned; a class or TALLY_NO_LABEL */
    size_t nodes, classes;
    tally_lexicon ids; /* empty: the nodes are numbered from 0 */
    int8_t *split;     /* owned: the split of each node; NULL if the data has none */
    size_t splits;     /* the columns of the masks, of which the first is taken */
    bool is_benchmark; /* the file has the keys of gnn-benchmark */
} tally_edges;

/* g <- the graph in an archive with the keys of gnn-benchmark or of PyG; g must be closed also
 * after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY.  Local. */
tally_status tally_graph_parse(tally_edges *g, const tally_npz *z, bool reads_weights);

/* Sets g->nodes, and allocates labels that are all TALLY_NO_LABEL. */
tally_status tally_graph_open_nodes(tally_edges *g, const char *file, size_t nodes);

/* Sets the class of a node from a number, of which NaN and negative integers mean none. */
tally_status tally_graph_set_label(tally_edges *g, const char *file, size_t node,
                                   double value);
void tally_edges_close(tally_edges *g);

enum { TALLY_GRAPH_SPLITS = TALLY_TEST + 1 };

/* Nodes by split: training, then validation, then test; ascending in each. */
typedef struct tally_graph_split {
    size_t count[TALLY_GRAPH_SPLITS], total;
    uint32_t *node; /* owned; total of them */
} tally_graph_split;

/* Replaces g->split by one in which no node is. */
tally_status tally_graph_split_clear(tally_edges *g);

/* g->split <- the indices or the masks of an archive, such as train_idx or train_mask; any may be absent. */
tally_status tally_graph_split_parse(tally_edges *g, const tally_npz *z);

/* How many nodes g->split has in that split; 0 without one. */
size_t tally_graph_split_count(const tally_edges *g, int split, bool needs_label);

/* p <- the labeled nodes of g->split. */
tally_status tally_graph_split_list(tally_graph_split *p, const tally_edges *g);

/* p <- so many validation and test nodes, with an equal share of each class; all other labeled nodes
 * train.  Returns TALLY_OPTION when there are too few. */
tally_status tally_graph_split_stratified(tally_graph_split *p, const tally_edges *g,
                                          uint64_t seed, uint64_t validate,
                                          uint64_t test);

/* p <- `per_class` training nodes of each class, and uniform samples of the others as validation and test
 * nodes.  in_one_pass: those are the first that one permutation leaves over, which favors large classes.
 * Returns TALLY_OPTION when there are too few. */
tally_status tally_graph_split_random(tally_graph_split *p, const tally_edges *g,
                                      uint64_t seed, uint64_t per_class,
                                      uint64_t validate, uint64_t test,
                                      bool in_one_pass);
void tally_graph_split_close(tally_graph_split *p);

#endif
