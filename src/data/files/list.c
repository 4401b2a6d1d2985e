/* list.c — the paths of the files of a split. */

#include "data/files/list.h"

#include "base/allocation.h"

#include <stdlib.h>
#include <string.h>

const char *const tally_split_words[] = {"training", "validation", "test"};

tally_status tally_file_list_add(tally_file_list *l, const char *path)
{
    TALLY_TRY(
        tally_array_reserve(&l->path, &l->capacity, l->count + 1, sizeof *l->path));
    l->path[l->count] = strdup(path);
    if (!l->path[l->count]) return TALLY_FAIL(MEMORY, "no memory to list %s", path);
    l->count++;
    return TALLY_OK;
}

void tally_file_list_close(tally_file_list *l)
{
    for (size_t i = 0; i < l->count; i++)
        free(l->path[i]);
    free(l->path);
    *l = (tally_file_list){0};
}

static int compare_paths(const void *a, const void *b)
{
    return strverscmp(*(char *const *)a, *(char *const *)b);
}

void tally_file_list_sort(tally_file_list *l)
{
    if (l->count) qsort(l->path, l->count, sizeof *l->path, compare_paths);
}
