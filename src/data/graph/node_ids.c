/* node_ids.c — the IDs of a graph's nodes.
 *
 * IDs are compared as text, so 007 is not 7 and a 64-bit integer keeps its digits.  The exception is an
 * integer that was saved as a float: pandas writes 7.0, printf 7.000000, and numpy.savetxt 7.000000000000000000e+00. */

#include "data/graph/node_ids.h"

#include "base/text.h"
#include "data/tabular/csv/cells.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

static void restore_integer(char id[TALLY_NODE_ID_MAX])
{
    enum { SAVETXT_DECIMALS = 18 };

    static const char digits[] = "0123456789";
    char *first = id + (*id == '-'), *point = first + strspn(first, digits);
    double x;

    if (point == first || *point != '.') return;
    if (strcmp(point, ".0") == 0 || strcmp(point, ".000000") == 0)
        *point = '\0';
    else if (strspn(point + 1, digits) == SAVETXT_DECIMALS && !tally_decimal(id, &x) &&
             fabs(x) < 0x1p53 && !(floor(x) < x))
        snprintf(id, TALLY_NODE_ID_MAX, "%.0f", x);
}

void tally_node_id_read(const tally_cell *cell, char id[TALLY_NODE_ID_MAX])
{
    TALLY_SCOPED_STRBUF text = {0};

    if (cell->n < TALLY_WORD_MOST && tally_cell_text(cell, id)) {
        restore_integer(id);
        return;
    }
    *id = '\0';
    tally_cell_copy(cell, &text);
    if (text.at && text.n < TALLY_NODE_ID_MAX && strlen(text.at) == text.n)
        memcpy(id, text.at, text.n + 1);
}

uint32_t tally_node_find(const tally_edges *g, const char *id)
{
    uint64_t number;

    if (g->ids.hashes.count) return tally_lexicon_find(&g->ids, tally_passage_of(id));
    return tally_text_count(id, &number) && number < g->nodes ? (uint32_t)number
                                                              : TALLY_ABSENT;
}

void tally_node_id(const tally_edges *g, size_t node, char id[TALLY_NODE_ID_MAX])
{
    if (!g->ids.hashes.count) {
        snprintf(id, TALLY_NODE_ID_MAX, "%zu", node);
        return;
    }
    const tally_passage text = tally_lexicon_at(&g->ids, node, &(uint32_t){0});

    snprintf(id, TALLY_NODE_ID_MAX, "%.*s", (int)text.n, text.at);
}
