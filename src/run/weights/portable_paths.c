/* portable_paths.c — the names by which an export refers to files, without an absolute path.
 *
 * Exports are given away, and a path tells the names of users and projects.  Data outside the working
 * directory keeps only its last name, behind "...", which no other file matches by accident. */

#include "run/weights/portable_paths.h"

#include "base/mirror.h"
#include "base/strbuf.h"
#include "base/text.h"
#include "data/json.h"
#include "model/model.h"
#include "model/pretrained/hub/hub.h"
#include "model/weights/model_links.h"
#include "run/checkpoint/rewind/rewind.h"

#include <string.h>
#include <unistd.h>

/* ---- one path ---- */

static tally_status elide(const char *path, char name[TALLY_PATH_MOST])
{
    size_t end = strlen(path);

    while (end > 1 && path[end - 1] == '/')
        end--;
    const char *slash = memrchr(path, '/', end);

    return tally_path(name, "...%.*s", (int)(path + end - slash), slash);
}

/* may_ascend: the name may begin with "..". */
static tally_status relate(const char *path, bool may_ascend,
                           char name[TALLY_PATH_MOST])
{
    char directory[TALLY_PATH_MOST], here[TALLY_PATH_MOST];
    size_t used = 0;

    if (*path != '/') return tally_path(name, "%s", path);
    if (!getcwd(directory, sizeof directory)) return elide(path, name);
    TALLY_TRY(tally_path(here, "%s", tally_mirror_original(directory)));
    for (size_t n; (n = strlen(here)) > 1; *strrchr(here, '/') = '\0') {
        if (strncmp(path, here, n) == 0 && (!path[n] || path[n] == '/')) {
            const char *rest = path + n + strspn(path + n, "/");

            if (tally_text_append(name, TALLY_PATH_MOST, &used, "%s",
                                  *rest ? rest : "."))
                return TALLY_OK;
            break;
        }
        if (!may_ascend || !tally_text_append(name, TALLY_PATH_MOST, &used, "../"))
            break;
    }
    return elide(path, name);
}

tally_status portable_model_name(const char *folder, char name[TALLY_PATH_MOST])
{
    tally_hub_model hub;

    return tally_hub_model_of(folder, &hub)
               ? tally_path(name, "%s@%s", hub.name, hub.revision)
               : relate(folder, true, name);
}

/* ---- JSON ---- */

/* The string is a path, or a spec whose keys may be.  A marker such as missing=/ is none. */
static tally_status convert_string(json_t *string, bool is_model)
{
    const char *text = json_string_value(string), *at = text;
    char path[TALLY_PATH_MOST], name[TALLY_PATH_MOST];
    TALLY_SCOPED_STRBUF out = {0};

    while (text && *at) {
        const bool is_quoted = at - text > 1 && at[-1] == '(' && at[-2] == '=';

        if (*at != '/' || (at > text && at[-1] != '=' && !is_quoted)) {
            tally_strbuf_add(&out, at++, 1);
            continue;
        }
        const size_t n = strcspn(at, at == text ? "" : is_quoted ? ")" : ",");

        TALLY_TRY(tally_path(path, "%.*s", (int)n, at));
        if (!strchr(path + 1, '/') && (n == 1 || !tally_file_exists(path)))
            TALLY_TRY(tally_path(name, "%s", path));
        else
            TALLY_TRY(is_model ? portable_model_name(path, name)
                               : relate(path, false, name));
        tally_strbuf_add_text(&out, name);
        at += n;
    }
    TALLY_TRY(tally_strbuf_status(&out));
    return !out.n || json_string_setn(string, out.at, out.n) == 0
               ? TALLY_OK
               : TALLY_FAIL(FORMAT, "the working directory is not UTF-8");
}

static tally_status convert_members(json_t *object)
{
    const char *key;
    json_t *value;

    json_object_foreach(object, key, value)
    {
        TALLY_TRY(convert_string(value, strcmp(key, "model") == 0));
    }
    return TALLY_OK;
}

/* ---- descriptions ---- */

tally_status portable_schema(json_t *schema)
{
    model_link_add(tally_json_text_at(schema, "xxh3"),
                   tally_json_text_at(schema, "folder"));
    TALLY_TRY(convert_string(json_object_get(schema, "folder"), true));
    return convert_string(
        json_object_get(json_object_get(schema, "chat_settings"), "source"), false);
}

tally_status portable_description(json_t *description)
{
    static const char *const unneeded[] = {"directory", "flags", "commands", "plugins",
                                           REWIND_KEY};
    json_t *options = json_object_get(description, "options");
    char folder[TALLY_PATH_MOST];

    for (size_t i = 0; i < sizeof unneeded / sizeof *unneeded; i++)
        json_object_del(description, unneeded[i]);
    /* The hash of the data remains, by which --init-from knows the trained samples. */
    json_object_del(json_object_get(description, "files"), "sets");
    if (json_object_get(options, "base_hash") &&
        !tally_model_folder(tally_json_text_at(options, "model"), folder))
        model_link_add(tally_json_text_at(options, "base_hash"), folder);
    TALLY_TRY(convert_members(options));
    return portable_schema(json_object_get(description, "schema"));
}
