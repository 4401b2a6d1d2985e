/* unread.c — looks into folders that are not read.  What cannot be listed is not counted. */

#include "data/image/folder/unread.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/image/folder/names.h"

#include <fts.h>
#include <stdio.h>
#include <string.h>

typedef struct contents {
    size_t files, images;
} contents;

/* Files in hidden folders never count as images. */
static contents count(const char *folder, bool stops_at_image)
{
    TALLY_SCOPED char *path = strdup(folder);
    char *const roots[] = {path, NULL};
    FTS *tree = path ? fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, NULL) : NULL;
    contents found = {0};
    FTSENT *entry;

    while (tree && !(stops_at_image && found.images) && (entry = fts_read(tree))) {
        if (entry->fts_info == FTS_D) {
            entry->fts_number = tally_name_is_hidden(basename(entry->fts_path)) ||
                                (entry->fts_level > 0 && entry->fts_parent->fts_number);
            if (entry->fts_number && stops_at_image) fts_set(tree, entry, FTS_SKIP);
        } else if (entry->fts_info == FTS_F && entry->fts_level > 0) {
            found.files++;
            found.images += !entry->fts_parent->fts_number &&
                            tally_path_looks_like_image(entry->fts_path);
        }
    }
    if (tree) fts_close(tree);
    return found;
}

bool tally_folder_has_image(const char *path)
{
    return count(path, true).images > 0;
}

size_t tally_unread_add(tally_name_list *l, const char *path, const char *name)
{
    const contents found = count(path, false);
    const size_t n = found.images ? found.images : found.files;
    char remark[40];

    snprintf(remark, sizeof remark, "%zu %s%s", n, found.images ? "image" : "file",
             tally_text_plural(n));
    tally_name_list_add(l, name, remark);
    return found.images;
}
