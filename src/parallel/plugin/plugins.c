/* plugins.c — loads plug-ins, and compares them with those of a stored run.
 *
 * A stored path is only ever printed: a run folder must not be able to run code. */

#include "parallel/plugin/plugins.h"

#include "base/file.h"
#include "base/mirror.h"
#include "base/printable.h"
#include "base/spec/registered.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "parallel/plugin/classes.h"

#include <dlfcn.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum { MAX_PLUGINS = 32, MAX_FILE_BYTES = 1 << 30, HASH_BYTES = 17 };

typedef struct plugin {
    plugin_file file;
    const char *real_path;
    plugin_interpreter interpreter;
    json_t *description;
    tally_arena memory;
} plugin;

/* Never freed, because the families point into them. */
static plugin plugins[MAX_PLUGINS];
static size_t count;

/* ---- loading ---- */

static tally_status add_to_hash(uint64_t *hash, const char *path)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(path, MAX_FILE_BYTES, &bytes, &n));
    *hash = XXH3_64bits_withSeed(bytes, n, *hash);
    return TALLY_OK;
}

static tally_status load_python(plugin *p)
{
    TALLY_TRY(plugin_interpreter_open(&p->interpreter, p->real_path, &p->description));
    const json_t *members = json_object_get(p->description, "members");

    p->file.imports = json_object_get(p->description, "imports");
    for (size_t i = 0; i < json_array_size(p->file.imports); i++)
        TALLY_TRY(add_to_hash(&p->file.hash,
                              json_string_value(json_array_get(p->file.imports, i))));
    for (size_t i = 0; i < json_array_size(members); i++)
        TALLY_TRY(plugin_class_register(&p->interpreter, json_array_get(members, i),
                                        &p->memory));
    return TALLY_OK;
}

/* Its constructor registers the components, and has nobody to return a status to. */
static tally_status load_library(const plugin *p)
{
    const size_t before = tally_family_registered_count();

    tally_error_clear();
    if (!dlopen(p->real_path, RTLD_NOW | RTLD_LOCAL))
        return TALLY_FAIL(
            FILE,
            "its name does not end in .py, and it cannot be loaded as a shared library: %s",
            dlerror());
    if (*tally_error_sentence()) return TALLY_OPTION;
    if (tally_family_registered_count() > before) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "it adds nothing; call tally_register_codec or tally_register_aggregate in a constructor, and do not link a static libtally");
}

static tally_status open_plugin(plugin *p, const char *path, const char *real_path)
{
    p->file.path = tally_arena_adopt(&p->memory, strdup(tally_mirror_original(path)));
    p->real_path = tally_arena_adopt(&p->memory, strdup(real_path));
    TALLY_TRY(tally_arena_check(&p->memory, "its path"));
    TALLY_TRY(add_to_hash(&p->file.hash, path));
    p->file.is_python = tally_name_ends_in(path, ".py");
    return p->file.is_python ? load_python(p) : load_library(p);
}

static tally_status load(const char *path)
{
    const size_t before = tally_family_registered_count();
    char real_path[TALLY_PATH_MOST];

    if (!realpath(path, real_path)) return TALLY_FAIL(FILE, "%s", strerror(errno));
    for (size_t i = 0; i < count; i++)
        if (strcmp(plugins[i].real_path, real_path) == 0) return TALLY_OK;
    if (count == MAX_PLUGINS)
        return TALLY_FAIL(OPTION, "at most %d can be loaded", MAX_PLUGINS);
    plugin *p = &plugins[count];
    const tally_status status = open_plugin(p, path, real_path);

    if (!status) {
        count++;
        return TALLY_OK;
    }
    tally_family_unregister_after(before);
    tally_python_close(&p->interpreter.python);
    json_decref(p->description);
    tally_arena_free(&p->memory);
    *p = (plugin){0};
    return status;
}

tally_status tally_plugin_load(const char *path)
{
    const tally_status status = load(path);

    return status ? tally_fail(status, __FILE__, __LINE__, __func__, "plug-in %s: %s",
                               path, tally_error_sentence())
                  : TALLY_OK;
}

tally_status plugins_finish(tally_status status)
{
    for (plugin *p = plugins; p < plugins + count; p++) {
        if (!status && *p->interpreter.failure)
            status = TALLY_FAIL(MISMATCH, "%s", p->interpreter.failure);
        tally_python_close(&p->interpreter.python);
    }
    return status;
}

const plugin_file *plugins_at(size_t i)
{
    return i < count ? &plugins[i].file : NULL;
}

uint64_t plugins_hash(void)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < count; i++)
        hash += plugins[i].file.hash;
    return hash;
}

/* ---- records ---- */

bool plugins_record(json_t *record)
{
    char path[TALLY_PATH_MOST], hash[HASH_BYTES];

    if (count && json_object_set_new(record, "plugins", json_array())) return false;
    for (size_t i = 0; i < count; i++) {
        snprintf(path, sizeof path, "%s", plugins[i].file.path);
        tally_printable_make(path);
        snprintf(hash, sizeof hash, "%016" PRIx64, plugins[i].file.hash);
        if (json_array_append_new(json_object_get(record, "plugins"),
                                  json_pack("{s:s s:s}", "path", path, "xxh3", hash)))
            return false;
    }
    return true;
}

static bool is_loaded(const json_t *stored)
{
    const uint64_t hash = strtoull(tally_json_text_at(stored, "xxh3"), NULL, 16);

    for (size_t i = 0; i < count; i++)
        if (plugins[i].file.hash == hash) return true;
    return false;
}

const char *plugins_find_changed(const json_t *record)
{
    const json_t *stored = json_object_get(record, "plugins");

    for (size_t i = 0; i < json_array_size(stored); i++)
        if (!is_loaded(json_array_get(stored, i)))
            return tally_json_text_at(json_array_get(stored, i), "path");
    return NULL;
}

tally_status plugins_explain(tally_status status, const json_t *record)
{
    const char *path = status ? plugins_find_changed(record) : NULL;
    const char *cause = tally_error_sentence();

    if (!path) return status;
    return TALLY_FAIL(
        OPTION,
        "%.*s; it was started with --plugin %s: give that file again, because only the command line loads code",
        (int)strcspn(cause, ";"), cause, TALLY_QUOTED(path));
}
