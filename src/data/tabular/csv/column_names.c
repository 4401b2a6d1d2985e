/* column_names.c — the names of a table's columns, sorted for binary search.
 *
 * Every column of a schema is looked up in every file that is read with it, and
 * gene-expression tables have tens of thousands of columns. */

#include "data/tabular/csv/column_names.h"

#include "data/tabular/csv/cells.h"

#include <stdlib.h>
#include <string.h>

/* If b has no name, compares only the keys. */
static int compare(const void *first, const void *second)
{
    const tally_column_name *a = first;
    const tally_column_name *b = second;
    int order = strcmp(a->key, b->key);

    return order || !b->name ? order : strcmp(a->name, b->name);
}

tally_status tally_column_names_open(tally_column_names *n, char *const *name,
                                     size_t count)
{
    char key[TALLY_WORD_MOST];

    *n = (tally_column_names){.at = calloc(count + 1, sizeof *n->at)};
    for (; n->at && n->count < count; n->count++) {
        tally_string_fold(name[n->count], key);
        char *copy = strdup(key);

        if (!copy) break;
        n->at[n->count] = (tally_column_name){name[n->count], copy, n->count};
    }
    if (!n->at || n->count < count)
        return TALLY_FAIL(MEMORY, "no memory for the names of %zu columns", count);
    qsort(n->at, count, sizeof *n->at, compare);
    return TALLY_OK;
}

/* How many entries come before `wanted`; with `past`, also those that equal it. */
static size_t count_before(const tally_column_names *n, const tally_column_name *wanted,
                           bool past)
{
    size_t first = 0;
    size_t end = n->count;

    while (first < end) {
        size_t middle = first + (end - first) / 2;
        int order = compare(&n->at[middle], wanted);

        if (order < 0 || (past && order == 0))
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

tally_column_matches tally_column_names_find(const tally_column_names *n,
                                             const char *name)
{
    char key[TALLY_WORD_MOST];
    const tally_column_name exact = {.name = name, .key = key};
    const tally_column_name folded = {.key = key};

    tally_string_fold(name, key);
    size_t same = count_before(n, &exact, false);
    size_t similar = count_before(n, &folded, false);
    tally_column_matches m = {.same = count_before(n, &exact, true) - same,
                              .similar = count_before(n, &folded, true) - similar};

    if (m.similar) m.column = n->at[m.same ? same : similar].column;
    return m;
}

void tally_column_names_close(tally_column_names *n)
{
    for (size_t i = 0; i < n->count; i++)
        free(n->at[i].key);
    free(n->at);
    *n = (tally_column_names){0};
}
