/* absent.c — absolute arguments that the launching host lacks.
 *
 * A host may have such a path, and the job may write to it.  Its kind tells own_files.c what to do:
 *
 *     output     copy it at any size
 *     unknown    copy it if it is small
 *     fixed      use it in place, since results could not be fetched to that path */

#include "cli/sync/contents/contents.h"

#include <string.h>
#include <unistd.h>

/* Whether a path looks like an output, by its last component, or by its option. */
static bool is_named_as_output(const sync_inputs *in, const char *path)
{
    static const char names[] =
        "o out out[-_./]* outdir* *output* *save* *result* runs runs/ "
        "checkpoints* checkpoint?dir ckpt?dir log*dir";
    const char *name = path;
    char key[TALLY_PATH_MOST];

    for (const char *c = path; *c; c++)
        if (*c == '/' && c[1]) name = c + 1;
    for (char *const *word = in->program + 1; *word; word++)
        if (strstr(*word, path) && !tally_path(key, "-%s", *word) &&
            word_is_option(**word == '/' ? word[-1] : key, names))
            return true;
    return word_matches(name, names);
}

tally_status sync_absent_add(sync_inputs *in, const char *path)
{
    char real[TALLY_PATH_MOST];
    const sync_entry e = {.path = real, .target = "", .type = SYNC_FOLDER};

    if (*path != '/' || in->trains || in->tunes || word_matches(path, "/usr/* /etc/*"))
        return TALLY_OK;
    TALLY_TRY(tally_path(real, "%s", path));
    while (!tally_file_exists(real) && path_to_parent(real)) {
    }
    const bool is_output = is_named_as_output(in, path),
               is_fetched = disk_has(real, ".") && access(real, W_OK) == 0 &&
                            (is_output || (real[1] && !path_is_within(path, "/opt")));

    TALLY_TRY(is_fetched ? file_set_add_parents(&in->files, path, real)
                         : tally_path(real, "%s", path));
    if (exclusion_of(&in->files.rules, &e, SCOPE_NAMED)) return TALLY_OK;
    command_add(&in->absent, "%s", path);
    command_add(&in->absent, "%s", real);
    command_add(&in->absent, "%s",
                !is_fetched ? "fixed"
                : is_output ? "output"
                            : "unknown");
    return tally_arena_check(&in->absent.memory, "the arguments");
}
