/* id_column.c — finds the column of a table of nodes that the edges refer to.
 *
 * A table may have a row index, numeric IDs and names at once.  Its columns are ranked by name, position
 * and values.  The best one is taken, unless far more cells of the first edges occur in another column or
 * are row numbers. */

#include "base/scalar.h"
#include "data/graph/input/input.h"
#include "data/graph/node_ids.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

/* A column is passed over if another has more than MAX_RATIO times its matches. */
enum { MAX_RATIO = 4 };

/* In ascending order of likelihood. */
enum { NO_ID, TEXT, INDEX, DISTINCT_INTEGERS, SECOND, ID_SUFFIX, FIRST, USUAL_NAME };

typedef struct candidate {
    int score;
    size_t matches; /* its values that occur in the first edges */
} candidate;

static int score_as_id(const tally_dialect *d, size_t k)
{
    const tally_profile *p = &d->profile[k];
    const char *name = d->name ? d->name[k] : "";
    const bool is_text = !tally_profile_is_numeric(p);
    const bool is_index = d->name && (!*name || strncmp(name, "Unnamed: ", 9) == 0 ||
                                      strncmp(name, "__index_level_", 14) == 0 ||
                                      strcmp(name, "index") == 0);

    if (graph_name_is_one_of(name, "id+node+node_id+nodeid+node id+vertex+vertex_id"))
        return USUAL_NAME;
    if (2 * p->distinct <= p->values || (!is_text && p->whole < p->numbers))
        return NO_ID;
    if ((k == 0 && is_text) || ((k == 0 || p->is_index) && !is_index)) return FIRST;
    if (strlen(name) > 2 && strcasecmp(name + strlen(name) - 2, "id") == 0)
        return ID_SUFFIX;
    if (is_index) return INDEX;
    if (is_text) return k == 1 ? SECOND : TEXT;
    return p->distinct == p->values ? DISTINCT_INTEGERS : NO_ID;
}

/* Adds the cells of the first edges, unless they are an array or cannot be read twice. */
static tally_status sample_edges(const graph_options *o, tally_lexicon *cells)
{
    TALLY_SCOPED_ROW_READER file = {
        .request.content = TALLY_ROWS_LIST,
        .request.encoding = {o->edges_encoding, "edges_encoding"}
    };
    char id[TALLY_NODE_ID_MAX];
    struct stat info;

    if (stat(o->edges, &info) != 0 || !S_ISREG(info.st_mode)) return TALLY_OK;
    TALLY_TRY(tally_row_reader_open(&file, o->edges));
    bool found = !file.stream.binary;

    for (size_t row = 0; found && row < TALLY_PREVIEW_RECORDS; row++) {
        TALLY_TRY(tally_row_reader_next(&file, &found));
        for (size_t k = 0; found && k < file.record.count; k++) {
            tally_node_id_read(&file.record.cell[k], id);
            if (*id) TALLY_TRY(tally_lexicon_set(cells, tally_passage_of(id), 0));
        }
    }
    return TALLY_OK;
}

/* The last candidate stands for the row numbers.  Stops once the best one cannot be passed over. */
static tally_status count_matches(const graph_options *o, tally_row_reader *nodes,
                                  candidate *c, size_t best)
{
    __attribute__((cleanup(tally_lexicon_close))) tally_lexicon cells = {0};
    const size_t columns = nodes->dialect.columns;
    char id[TALLY_NODE_ID_MAX];
    bool found = true;

    TALLY_TRY(sample_edges(o, &cells));
    for (size_t row = 0; found && MAX_RATIO * c[best].matches < cells.hashes.count;
         row++) {
        TALLY_TRY(tally_row_reader_next(nodes, &found));
        for (size_t k = 0; found && k <= columns; k++) {
            if (k == columns)
                snprintf(id, sizeof id, "%zu", row);
            else if (c[k].score != NO_ID && k < nodes->record.count)
                tally_node_id_read(&nodes->record.cell[k], id);
            else
                continue;
            c[k].matches +=
                tally_lexicon_find(&cells, tally_passage_of(id)) != TALLY_ABSENT;
        }
    }
    return TALLY_OK;
}

static size_t best_of(const candidate *c, size_t columns)
{
    size_t best = columns;

    for (size_t k = 0; k < columns; k++)
        if (c[k].score > c[best].score) best = k;
    return best;
}

tally_status graph_find_id_column(const graph_options *o, tally_row_reader *nodes,
                                  bool is_whole, size_t label, size_t *id)
{
    const size_t columns = nodes->dialect.columns;
    TALLY_SCOPED candidate *c = tally_allocate(columns + 1, sizeof *c);
    size_t max_matches = 0;

    if (!c) return TALLY_FAIL(MEMORY, "no memory for %zu columns", columns);
    for (size_t k = 0; k < columns; k++)
        c[k].score = k == label ? NO_ID : score_as_id(&nodes->dialect, k);
    /* The readers of nodes and edges report what is wrong with the files. */
    if (is_whole && count_matches(o, nodes, c, best_of(c, columns)))
        tally_error_clear();
    for (size_t k = 0; k <= columns; k++)
        max_matches = tally_max(max_matches, c[k].matches);
    for (size_t k = 0; k < columns; k++)
        if (MAX_RATIO * c[k].matches < max_matches ||
            (c[k].score == DISTINCT_INTEGERS && k != 1 && !c[k].matches))
            c[k].score = NO_ID;
    if (best_of(c, columns) < columns) *id = best_of(c, columns);
    return TALLY_OK;
}
