/* project.c — the folders of a Python program.
 *
 * Its project is the git repository of the script, or else the nearest folder above it with a file
 * such as pyproject.toml, or else the working directory if the script lies below that. */

#include "cli/sync/contents/contents.h"
#include "cli/sync/contents/git.h"

#include <stdlib.h>
#include <string.h>

static bool can_be_project(const char *folder)
{
    return !path_contains_home(folder) && !word_matches(folder, "/tmp /var/tmp");
}

static tally_status find_root(const char *start, char root[TALLY_PATH_MOST])
{
    char folder[TALLY_PATH_MOST];

    *root = '\0';
    TALLY_TRY(tally_path(folder, "%s", start));
    for (; can_be_project(folder); path_to_parent(folder)) {
        if (git_is_repository(folder)) return tally_path(root, "%s", folder);
        if (!*root &&
            (disk_has(folder, "pyproject.toml") || disk_has(folder, "setup.py") ||
             disk_has(folder, "setup.cfg") || disk_has(folder, ".tallyignore")))
            TALLY_TRY(tally_path(root, "%s", folder));
    }
    return TALLY_OK;
}

static tally_status add_folder(sync_inputs *in, const char *folder)
{
    command_add(&in->project, "%s", folder);
    return file_set_add(&in->files, folder, SCOPE_PROJECT);
}

/* Folders of the system and installed packages are each host's own. */
static bool is_own_code(const char *folder, const char *root)
{
    SCOPED_LISTING names = {0};
    char parent[TALLY_PATH_MOST];

    if (!can_be_project(folder) || word_matches(folder, "*-packages /usr/* /opt/*") ||
        disk_list(&names, folder))
        return false;
    for (int i = 0; i < names.count; i++)
        if (word_matches(names.at[i]->d_name, "*.dist-info")) return false;
    if (getenv("HOME") && realpath(getenv("HOME"), parent) &&
        path_is_within(folder, parent))
        return true;
    return !tally_path(parent, "%s", root) && path_to_parent(parent) &&
           path_is_within(folder, parent);
}

static tally_status add_python_path(sync_inputs *in, const char *root)
{
    TALLY_SCOPED_STRBUF list = {0};
    char real[TALLY_PATH_MOST];

    if (!getenv("PYTHONPATH")) return TALLY_OK;
    tally_strbuf_add_text(&list, getenv("PYTHONPATH"));
    for (char *rest = list.at, *entry; (entry = strsep(&rest, ":"));)
        if (realpath(entry, real) && is_own_code(real, root))
            TALLY_TRY(add_folder(in, entry));
    return tally_strbuf_status(&list);
}

/* A module of python -m may be in the working directory. */
tally_status sync_project_add(sync_inputs *in)
{
    char here[TALLY_PATH_MOST], folder[TALLY_PATH_MOST], root[TALLY_PATH_MOST];

    TALLY_TRY(file_set_add_parents(&in->files, ".", here));
    TALLY_TRY(file_set_add_parents(&in->files, in->script ? in->script : ".", folder));
    if (in->script) path_to_parent(folder);
    TALLY_TRY(find_root(folder, root));
    if (!*root && can_be_project(here) && path_is_within(folder, here))
        TALLY_TRY(tally_path(root, "%s", here));
    if (*root && strcmp(root, folder) != 0) TALLY_TRY(add_folder(in, root));
    TALLY_TRY(add_folder(in, folder));
    if (in->script) TALLY_TRY(file_set_add(&in->files, in->script, SCOPE_NAMED));
    TALLY_TRY(add_python_path(in, *root ? root : folder));
    return tally_arena_check(&in->project.memory, "the project's folders");
}
