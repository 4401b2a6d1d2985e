/* input.h — reads a graph from a user's files.
 *
 * The schema of a graph has "features" (of a sample), "classes", perhaps "by" (a divisor for each propagated
 * feature), and an object "graph" with these optional keys:
 *
 *     "node_features", "propagated"    the columns of H, and of all its hops
 *     "scaling", "unit_rows"           how H is scaled
 *     "embedding"                      the samples have one
 *     "optional_embedding"             it is 0 for half of the training nodes
 *     "training_nodes"                 the hash of a random split
 *
 * A stored run may have these, which no new one gets:
 *
 *     "ambiguous_endpoints": "taken"   they get a warning instead of an error
 *     "embedding": "propagated"        the embedding takes the place of H
 *     "endpoints": "whole_names"       a column such as paper:START_ID is no endpoint by its name
 *     "own_split": "whole"             the data's split counts only with training nodes, without a given
 *                                      size, and outside gnn-benchmark; it is never completed
 *     "random_split": "one_pass"       see tally_graph_split_random
 *
 * A table of nodes adds "label", and the keys that node_table.c describes.  kept_split.c adds "samples". */

#ifndef TALLY_DATA_GRAPH_INPUT_INPUT_H
#define TALLY_DATA_GRAPH_INPUT_INPUT_H

#include "data/graph/adjacency.h"
#include "data/json.h"
#include "data/rows/rows.h"

#include <string.h>

#define GRAPH_NO_COLUMN SIZE_MAX

enum { GRAPH_REFUSE_UNKNOWN, GRAPH_SKIP_UNKNOWN };

/* The options of the source graph. */
typedef struct graph_options {
    tally_csv table; /* first: see column_options.h */
    char *file, *edges, *split, *cache, *id, *endpoints, *weight, *edges_encoding;
    uint64_t hops, memory, seed;
    double per_class, validate, test; /* NAN: not given */
    int features, scale, edge_header, edge_embedding, unknown_nodes;
    bool directed;
    bool has_all_nodes; /* no option: see tally_graph_select_all_nodes */
} graph_options;

/* Set the three borrowed pointers in a zeroed struct. */
typedef struct graph_input {
    const graph_options *options;
    tally_source
        *source; /* gives the stored schema, and takes the summary of a table */
    tally_edges *graph;
    json_t *schema;
    json_t *own;            /* its object "graph" */
    bool is_new;            /* no earlier run has decided the schema */
    bool needs_whole_split; /* "own_split" */
    bool has_split_column;  /* the option split names columns */
    uint64_t hash;
    char remarks[512]; /* for the summary, each after "; " */
} graph_input;

/* Fills the graph and the schema.  Close both structs also after a failure. */
tally_status graph_input_read(graph_input *in);
void graph_input_close(graph_input *in);

/* Whether a key of the schema's object "graph" has that value. */
static inline bool graph_schema_says(const graph_input *in, const char *key,
                                     const char *value)
{
    return strcmp(tally_json_text_at(in->own, key), value) == 0;
}

/* p <- the split of the options, or else that of the data, or else a random one. */
tally_status graph_input_split(graph_input *in, tally_graph_split *p);

/* kept_split.c: changes the sets of p that were drawn at random to those of the earlier run, and records p in the
 * schema. */
tally_status graph_keep_split(graph_input *in, const bool is_drawn[TALLY_GRAPH_SPLITS],
                              tally_graph_split *p);

void graph_remark(graph_input *in, const char *format, ...) TALLY_PRINTF(2, 3);

/* ---- the readers ---- */

/* Of cell k in the current row. */
static inline tally_place graph_place_of(const tally_row_reader *file, size_t k)
{
    return (tally_place){file->dialect.file, "field", file->record.line, k + 1};
}

tally_status graph_read_nodes(graph_input *in);

/* Sets *id if a column holds the IDs.  It consumes rows of `nodes` if that is the whole table. */
tally_status graph_find_id_column(const graph_options *o, tally_row_reader *nodes,
                                  bool is_whole, size_t label, size_t *id);

/* Reads the edges in a file, a pattern or a folder, once the nodes are known. */
tally_status graph_read_edges(graph_input *in, const char *path);

tally_status graph_read_ogb(graph_input *in);

/* Reads the files train.csv, valid.csv and test.csv of a folder into the graph's split. */
tally_status graph_read_ogb_split(graph_input *in, const char *folder);

/* Whether a name, in any letter case, is in a list such as "id+node". */
bool graph_name_is_one_of(const char *name, const char *list);

#endif
