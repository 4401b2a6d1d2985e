/* subfolders.c — the folders in a folder, without hidden ones. */

#include "data/image/folder/subfolders.h"

#include "base/file.h"
#include "data/compare.h"
#include "data/files/results.h"
#include "data/image/decode/decode.h"
#include "data/image/folder/names.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

void tally_subfolders_close(tally_subfolders *l)
{
    for (size_t i = 0; i < l->count; i++)
        free(l->name[i]);
    free(l->name);
    *l = (tally_subfolders){0};
}

static bool add_entry(tally_subfolders *l, const char *path, DIR *folder,
                      const struct dirent *entry)
{
    char file[TALLY_PATH_MOST];
    struct stat info;

    if (tally_name_is_hidden(entry->d_name)) return true;
    if (entry->d_type == DT_REG ||
        fstatat(dirfd(folder), entry->d_name, &info, 0) != 0 ||
        !S_ISDIR(info.st_mode)) {
        if (!l->has_image && !tally_path(file, "%s/%s", path, entry->d_name))
            l->has_image = tally_image_is_file(file);
        return true;
    }
    if (!tally_path(file, "%s/%s", path, entry->d_name) &&
        tally_folder_has_results(file))
        return true;
    char **grown = realloc(l->name, (l->count + 1) * sizeof *grown);

    if (grown) l->name = grown;
    if (!grown || !(grown[l->count] = strdup(entry->d_name))) return false;
    l->count++;
    return true;
}

tally_status tally_subfolders_read(tally_subfolders *l, const char *root,
                                   const char *name)
{
    char path[TALLY_PATH_MOST];
    const struct dirent *entry;
    bool good = true;

    tally_subfolders_close(l);
    TALLY_TRY(tally_path(path, "%s/%s", root, name));
    DIR *folder = opendir(path);

    if (!folder) return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno));
    while (good && (entry = readdir(folder)))
        good = add_entry(l, path, folder, entry);
    closedir(folder);
    if (l->count) qsort(l->name, l->count, sizeof *l->name, tally_compare_strings);
    return good ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory to list %s", path);
}
