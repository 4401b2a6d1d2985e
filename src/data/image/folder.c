/* folder.c — lists the files of a folder that has one subfolder per class.
 *
 *     photos/cat/1.jpg  photos/dog/a/2.png         classes cat and dog
 *     photos/train/cat/1.jpg  photos/test/cat/...  splits, as layout.c finds them
 *
 * All files below a class folder belong to the class.  Hidden folders are skipped,
 * because programs keep copies there.  Symbolic links are followed, except in cycles.
 * Paths are sorted bytewise, so that every rank has the same order. */

#include "data/image/folder.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/tabular/csv/cells.h"

#include <errno.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>

/* ---- classes ---- */

/* *class <- the index of a folder's class.  The name is normalized, since macOS
 * decomposes accents. */
static tally_status intern_class(tally_image_list *l, const char *folder,
                                 int32_t *class)
{
    char name[TALLY_WORD_MOST], cell[TALLY_WORD_MOST + 16] = "";
    bool unsupported;

    snprintf(cell, TALLY_WORD_MOST, "%s", folder);
    TALLY_TRY(tally_cell_string(&(tally_cell){.at = cell, .n = (uint32_t)strlen(cell)},
                                (tally_place){folder, "letter", 1, 1}, false, name,
                                &unsupported));
    for (size_t i = l->classes; i-- > 0;)
        if (strcmp(l->class[i], name) == 0) {
            *class = (int32_t)i;
            return TALLY_OK;
        }
    TALLY_TRY(tally_array_reserve(&l->class, &l->class_capacity, l->classes + 1,
                                  sizeof *l->class));
    if (!(l->class[l->classes] = strdup(name)))
        return TALLY_FAIL(MEMORY, "no memory for %zu classes", l->classes + 1);
    *class = (int32_t)l->classes++;
    return TALLY_OK;
}

typedef struct class_entry {
    char *name;
    int32_t old_index;
} class_entry;

static int compare_classes(const void *a, const void *b)
{
    return strcmp(((const class_entry *)a)->name, ((const class_entry *)b)->name);
}

/* Classes were numbered in the order of discovery, split by split. */
static tally_status sort_classes(tally_image_list *l)
{
    TALLY_SCOPED class_entry *sorted = tally_allocate(l->classes + 1, sizeof *sorted);
    TALLY_SCOPED int32_t *new_index = tally_allocate(l->classes + 1, sizeof *new_index);

    if (!sorted || !new_index) return TALLY_FAIL(MEMORY, "no memory for classes");
    for (size_t i = 0; i < l->classes; i++)
        sorted[i] = (class_entry){l->class[i], (int32_t)i};
    qsort(sorted, l->classes, sizeof *sorted, compare_classes);
    for (size_t i = 0; i < l->classes; i++) {
        l->class[i] = sorted[i].name;
        new_index[sorted[i].old_index] = (int32_t)i;
    }
    for (size_t i = 0; i < l->count; i++)
        if (l->file[i].class != TALLY_NO_CLASS)
            l->file[i].class = new_index[l->file[i].class];
    return TALLY_OK;
}

/* ---- files ---- */

static tally_status add_file(tally_image_list *l, const FTSENT *entry, int32_t class,
                             tally_split set)
{
    const char *name = entry->fts_path + strlen(l->root) + 1;
    size_t n = strlen(name) + 1;

    if (l->names.n + n > UINT32_MAX)
        return TALLY_FAIL(UNSUPPORTED, "%s has more than 4 GB of file names", l->root);
    TALLY_TRY(tally_array_reserve(&l->file, &l->file_capacity, l->count + 1,
                                  sizeof *l->file));
    const struct stat *info = entry->fts_statp;
    const int64_t written[] = {info->st_size, info->st_mtim.tv_sec,
                               info->st_mtim.tv_nsec, info->st_ctim.tv_sec,
                               info->st_ctim.tv_nsec};
    l->file[l->count++] =
        (tally_image_file){.name = (uint32_t)l->names.n,
                           .kilobytes = (uint32_t)(info->st_size >> 10),
                           .stamp = XXH3_64bits(written, sizeof written),
                           .class = class,
                           .set = set};
    tally_strbuf_add(&l->names, name, n);
    return tally_strbuf_status(&l->names);
}

/* A validation set without a test set serves as the test set. */
static tally_split set_of(const tally_image_layout *layout, int split)
{
    return split == TALLY_VALIDATE && !layout->has[TALLY_TEST] ? TALLY_TEST
                                                               : (tally_split)split;
}

/* What the files of the current folder belong to. */
typedef struct place {
    const tally_image_layout *layout;
    int32_t class;
    tally_split set;
} place;

static tally_status visit_entry(tally_image_list *l, FTS *tree, FTSENT *entry,
                                place *at)
{
    switch (entry->fts_info) {
    case FTS_D:
        if (entry->fts_level > 0 && tally_folder_is_hidden(entry->fts_name)) {
            fts_set(tree, entry, FTS_SKIP);
            tally_name_list_add(&l->skipped, entry->fts_path + strlen(l->root) + 1);
        } else if (entry->fts_level == 1) {
            return intern_class(l, entry->fts_name, &at->class);
        } else if (entry->fts_level == 2 && at->layout->inside) {
            at->set = set_of(at->layout, tally_split_of_name(entry->fts_name));
        }
        return TALLY_OK;
    case FTS_F:
        return add_file(l, entry, entry->fts_level == 1 ? TALLY_NO_CLASS : at->class,
                        at->set);
    case FTS_SLNONE:
        tally_name_list_add(&l->skipped, entry->fts_path + strlen(l->root) + 1);
        return TALLY_OK;
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        return TALLY_FAIL(FILE, "cannot read %s: %s", entry->fts_path,
                          strerror(entry->fts_errno));
    default: /* the end of a folder, a cyclic link, a socket */
        return TALLY_OK;
    }
}

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static tally_status read_set(tally_image_list *l, const tally_image_layout *layout,
                             const char *folder, tally_split set)
{
    char *path = strdup(folder), *const roots[] = {path, NULL};
    FTS *tree = path ? fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, compare_names) : NULL;
    tally_status status =
        tree ? TALLY_OK
             : TALLY_FAIL(FILE, "cannot read %s: %s", folder, strerror(errno));
    place at = {layout, TALLY_NO_CLASS, set};
    FTSENT *entry;

    while (!status && (entry = fts_read(tree)))
        status = visit_entry(l, tree, entry, &at);
    if (tree) fts_close(tree);
    free(path);
    return status;
}

/* ---- splits ---- */

static tally_status read_sets(tally_image_list *l, tally_folder_rules rules)
{
    tally_image_layout layout;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_image_layout_find(&layout, l->root, rules));
    l->skipped = layout.skipped;
    l->has_test = layout.has[TALLY_VALIDATE] || layout.has[TALLY_TEST];
    if (!*layout.folder[TALLY_TRAIN]) return read_set(l, &layout, l->root, TALLY_TRAIN);
    for (int split = 0; split < 3; split++) {
        if (!layout.has[split]) continue;
        TALLY_TRY(tally_path(path, "%s/%s", l->root, layout.folder[split]));
        TALLY_TRY(read_set(l, &layout, path, set_of(&layout, split)));
    }
    return TALLY_OK;
}

tally_status tally_image_list_read(tally_image_list *l, const char *root,
                                   tally_folder_rules rules)
{
    size_t n = strlen(root);

    *l = (tally_image_list){.root = strdup(root)};
    if (!l->root) return TALLY_FAIL(MEMORY, "no memory for a folder's name");
    while (n > 1 && l->root[n - 1] == '/')
        l->root[--n] = '\0';
    TALLY_TRY(read_sets(l, rules));
    return sort_classes(l);
}

const char *tally_image_list_name(const tally_image_list *l, size_t i)
{
    return (const char *)l->names.at + l->file[i].name;
}

void tally_image_list_close(tally_image_list *l)
{
    for (size_t i = 0; i < l->classes; i++)
        free(l->class[i]);
    free(l->class);
    tally_strbuf_close(&l->names);
    free(l->file);
    free(l->root);
    *l = (tally_image_list){0};
}
