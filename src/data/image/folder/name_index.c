/* name_index.c — finds the image that a cell of a table names.
 *
 * Tables leave out extensions and folders, or have folders above the root.  So the stems must
 * be equal, and the folders as far as both paths have them.  An equal extension breaks a tie. */

#include "data/image/folder/name_index.h"

#include <stdlib.h>
#include <string.h>

static int compare_stems(const void *first, const void *second)
{
    const tally_indexed_image *a = first, *b = second;
    const int order = memcmp(a->name, b->name, a->stem < b->stem ? a->stem : b->stem);

    return order ? order : (a->stem > b->stem) - (a->stem < b->stem);
}

static tally_indexed_image describe(const char *path)
{
    const char *name = basename(path);

    return (tally_indexed_image){
        .path = path, .name = name, .stem = tally_image_stem_length(name)};
}

tally_status tally_name_index_open(tally_name_index *x, tally_image_list *l)
{
    *x = (tally_name_index){.image = tally_allocate(l->count + 1, sizeof *x->image)};
    if (!x->image) return TALLY_FAIL(MEMORY, "no memory for the names of images");
    for (size_t i = 0; i < l->count; i++) {
        if (!l->file[i].looks_like_image || l->file[i].part == TALLY_NO_SPLIT) continue;
        tally_indexed_image *image = &x->image[x->count++];

        *image = describe(tally_image_list_name(l, i));
        image->file = &l->file[i];
        image->needs_label = l->file[i].class == TALLY_UNLABELED;
    }
    qsort(x->image, x->count, sizeof *x->image, compare_stems);
    return TALLY_OK;
}

static bool folders_agree(const tally_indexed_image *a, const tally_indexed_image *b)
{
    const char *p = a->name, *q = b->name;

    while (p > a->path && q > b->path)
        if (*--p != *--q) return false;
    return (p == a->path || p[-1] == '/') && (q == b->path || q[-1] == '/');
}

/* Lower is better. */
static int rank(const tally_indexed_image *image, const tally_indexed_image *key)
{
    return 2 * image->file->part + (strcmp(image->name, key->name) != 0);
}

tally_indexed_image *tally_name_index_find(const tally_name_index *x, const char *path,
                                           int part)
{
    while (strncmp(path, "./", 2) == 0 || strncmp(path, "../", 3) == 0)
        path = strchr(path, '/') + 1;
    const tally_indexed_image key = describe(path);
    tally_indexed_image *best = NULL;
    tally_indexed_image *at =
        bsearch(&key, x->image, x->count, sizeof key, compare_stems);
    bool is_tied = false;

    if (!at) return NULL;
    while (at > x->image && compare_stems(at - 1, &key) == 0)
        at--;
    for (; at < x->image + x->count && compare_stems(at, &key) == 0; at++) {
        if ((part != TALLY_NO_SPLIT && at->file->part != part) ||
            !folders_agree(at, &key) || (best && rank(at, &key) > rank(best, &key)))
            continue;
        is_tied = best && rank(at, &key) == rank(best, &key);
        best = at;
    }
    return is_tied ? NULL : best;
}
