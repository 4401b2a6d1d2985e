/* private_data.c — under --shards local, the paths at which each host has its own data. */

#include "base/declaration.h"
#include "cli/sync/contents/contents.h"
#include "cli/sync/files/run_state.h"
#include "data/io/file_name.h"
#include "parallel/partition/shards.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"

#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

tally_status sync_private_add(sync_inputs *in, const char *value)
{
    char path[TALLY_PATH_MOST], real[TALLY_PATH_MOST] = "";

    if (*value != '/' && !getcwd(real, sizeof real))
        return disk_failure("find", "the working directory");
    TALLY_TRY(tally_path(path, "%s%s%s", real, *real ? "/" : "", value));
    char *pattern =
        tally_file_exists(path) ? NULL : strpbrk(path + strlen(real), "*?[");

    while (pattern && *pattern != '/')
        pattern--;
    if (pattern) *pattern++ = '\0';
    TALLY_TRY(file_set_add_parents(&in->files, path, real));
    in->files.has_arrow |= tally_name_ends_in(value, ".parquet .arrow .feather");
    command_add(&in->private_data, "%s", path);
    command_add(&in->private_data, "%s", real);
    command_add(&in->private_data, "%s", pattern ? pattern : "*");
    return tally_arena_check(&in->private_data.memory, "the paths of the data");
}

bool sync_private_is_elsewhere(const sync_inputs *in)
{
    const settings *s = &in->run;
    const setting *shards = tally_settings_winner(s, "shards"),
                  *data = tally_settings_winner(s, "data");

    return shards && data &&
           tally_spec_provides(&tally_shards_family, shards->value, "private_files") &&
           tally_config_is_path(data->value) && !tally_file_exists(data->value);
}

static bool is_private(const sync_inputs *in, const char *real)
{
    if (path_is_within(real, in->folder)) return run_file_is_private(real, in->folder);
    for (size_t i = 0; i < in->private_data.count; i += 3) {
        const char *place = in->private_data.words[i + 1];
        const size_t n = strlen(place);

        if (path_is_within(real, place) &&
            (!real[n] || fnmatch(in->private_data.words[i + 2], real + n + 1,
                                 FNM_PATHNAME | FNM_LEADING_DIR) == 0))
            return true;
    }
    return path_is_within(real, in->private_cache);
}

tally_status sync_private_withhold(sync_inputs *in)
{
    SCOPED_MANIFEST all = in->files.manifest;

    in->files.manifest = (sync_manifest){0};
    EACH_ENTRY(e, &all)
    {
        if (e->type == SYNC_FOLDER || !is_private(in, e->path))
            TALLY_TRY(manifest_put(&in->files.manifest, e));
    }
    return TALLY_OK;
}
