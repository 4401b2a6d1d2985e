/* hub.c — models by their name on the Hugging Face Hub, in the Hub's standard cache.
 *
 *     CACHE/models--OWNER--NAME/refs/main               a commit
 *     CACHE/models--OWNER--NAME/snapshots/COMMIT/       the files
 *
 * A model that is complete there needs neither Python nor the network.  Otherwise the Hub's
 * client downloads it (data/python/hub.py), under a lock for which the other ranks of the host
 * wait.  The weights come last, so a snapshot that has them is complete. */

#include "model/pretrained/hub/hub.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/mirror.h"
#include "base/system/lock_file.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/python/python.h"
#include "data/text/tokens.h"
#include "model/pretrained/pretrained.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define WORD "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

enum { COMMIT_DIGITS = 40 };

static const char single_file[] = "model.safetensors",
                  index_file[] = "model.safetensors.index.json",
                  adapter_config[] = "adapter_config.json",
                  adapter_file[] = "adapter_model.safetensors";

/* ---- names and folders ---- */

/* Replaces $NAME and ${NAME} where they are set, as the Hub's client does. */
static tally_status expand_variables(char to[TALLY_PATH_MOST], const char *path)
{
    size_t used = 0;

    for (const char *p = path; *p;) {
        char name[128];
        int end = 0;
        const bool is_variable = sscanf(p, "${%127[^}]}%n", name, &end) == 1 ||
                                 sscanf(p, "$%127[A-Za-z0-9_]%n", name, &end) == 1;
        const char *value = is_variable && end ? getenv(name) : NULL;

        if (!tally_text_append(to, TALLY_PATH_MOST, &used, "%s",
                               value ? value : (char[]){*p, '\0'}))
            return TALLY_FAIL(FILE, "the path %.64s... is too long", path);
        p += value ? end : 1;
    }
    return TALLY_OK;
}

tally_status tally_hub_cache(char cache[TALLY_PATH_MOST])
{
    static const char *const places[][2] = {
        {"HF_HUB_CACHE",          ""                       },
        {"HUGGINGFACE_HUB_CACHE", ""                       },
        {"HF_HOME",               "/hub"                   },
        {"XDG_CACHE_HOME",        "/huggingface/hub"       },
        {"HOME",                  "/.cache/huggingface/hub"}
    };
    const char *home = getenv("HOME");
    char path[TALLY_PATH_MOST];

    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        const char *value = getenv(places[i][0]);

        if (!value || !*value) continue;
        const bool in_home = home && *value == '~' && (!value[1] || value[1] == '/');

        TALLY_TRY(tally_path(path, "%s%s%s", in_home ? home : "", value + in_home,
                             places[i][1]));
        return expand_variables(cache, path);
    }
    return TALLY_FAIL(FILE, "Hugging Face's cache has no place; set HF_HOME");
}

/* to <- CACHE/[.locks/]models--OWNER--NAME/below */
static tally_status path_in_cache(char to[TALLY_PATH_MOST], const tally_hub_model *m,
                                  const char *locks, const char *below)
{
    char cache[TALLY_PATH_MOST];
    const int owner = (int)strcspn(m->name, "/");

    TALLY_TRY(tally_hub_cache(cache));
    return tally_path(to, "%s/%smodels--%.*s%s%s/%s", cache, locks, owner, m->name,
                      m->name[owner] ? "--" : "",
                      m->name + owner + (m->name[owner] != '\0'), below);
}

static bool is_commit(const char *text)
{
    return strspn(text, "0123456789abcdef") == COMMIT_DIGITS && !text[COMMIT_DIGITS];
}

static bool parse_name(const char *text, tally_hub_model *m)
{
    const size_t owner = strspn(text, WORD);

    if (owner == 0 || *text == '.' || strstr(text, "..")) return false;
    const size_t n =
        text[owner] == '/' ? owner + 1 + strspn(text + owner + 1, WORD) : owner;
    const char *revision = text[n] == '@' ? text + n + 1 : "main";

    if (n == owner + 1 || (text[n] && text[n] != '@') || !*revision ||
        revision[strspn(revision, WORD "/")] || strlen(text) >= TALLY_HUB_NAME_MAX)
        return false;
    snprintf(m->name, sizeof m->name, "%.*s", (int)n, text);
    snprintf(m->revision, sizeof m->revision, "%s", revision);
    return true;
}

bool tally_hub_model_of(const char *dir, tally_hub_model *m)
{
    const char *name = NULL;
    int end = 0;

    for (const char *p = dir; (p = strstr(p, "/models--")); p++)
        name = p;
    if (!name ||
        sscanf(name, "/models--%199[" WORD "]/snapshots/%199[0-9a-f]%n", m->name,
               m->revision, &end) != 2 ||
        name[end + (name[end] == '/')] || !is_commit(m->revision))
        return false;
    char *dashes = strstr(m->name, "--");

    if (dashes) {
        *dashes = '/';
        memmove(dashes + 1, dashes + 2, strlen(dashes + 1));
    }
    return true;
}

void tally_hub_remove_cache_path(char *text)
{
    char cache[TALLY_PATH_MOST];
    TALLY_SCOPED char *real =
        tally_hub_cache(cache) == TALLY_OK ? realpath(cache, NULL) : NULL;
    const char *printed = tally_mirror_original(real);
    const size_t n = printed ? strlen(printed) : 0;

    for (char *p = text; printed && (p = strstr(p, printed)); p++)
        if (strncmp(p + n, "/models--", 9) == 0) memmove(p, p + n, strlen(p + n) + 1);
}

/* ---- the cache ---- */

static bool has_file(const char *dir, const char *name)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/%s", dir, name) == TALLY_OK && access(path, R_OK) == 0;
}

static bool is_adapter(const char *dir)
{
    return has_file(dir, adapter_config) && !has_file(dir, "config.json");
}

/* A new object whose keys are the files with the weights. */
static json_t *list_weight_files(const char *dir)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *index = NULL;
    json_t *files = json_object(), *file;
    const char *tensor;

    if (!has_file(dir, single_file) && has_file(dir, index_file) &&
        (tally_path(path, "%s/%s", dir, index_file) ||
         tally_json_read(path, 0, &index)))
        tally_error_clear();
    json_object_foreach(json_object_get(index, "weight_map"), tensor, file)
    {
        json_object_set_new(files, json_string_value(file), json_true());
    }
    if (json_object_size(files) == 0)
        json_object_set_new(files, is_adapter(dir) ? adapter_file : single_file,
                            json_true());
    return files;
}

/* A config that cannot be read is reported when the model opens. */
static bool has_preprocessing(const char *dir)
{
    tally_pretrained_config c;

    if (has_file(dir, "tokenizer.json") || has_file(dir, "merges.txt") ||
        has_file(dir, "vocab.txt") || has_file(dir, "preprocessor_config.json"))
        return true;
    return tally_pretrained_read_config(&c, dir) == TALLY_OK &&
           !c.architecture->class_name; /* timm's */
}

static bool is_complete(const char *dir)
{
    json_auto_t *files = list_weight_files(dir);
    const char *name;
    json_t *value;

    json_object_foreach(files, name, value)
    {
        if (!has_file(dir, name)) return false;
    }
    return is_adapter(dir) || (has_file(dir, "config.json") && has_preprocessing(dir));
}

static tally_status find_snapshot(char dir[TALLY_PATH_MOST], const tally_hub_model *m,
                                  const char *commit)
{
    char below[64];

    snprintf(below, sizeof below, "snapshots/%.40s", commit);
    return path_in_cache(dir, m, "", below);
}

static bool is_cached(const tally_hub_model *m, char dir[TALLY_PATH_MOST])
{
    char path[TALLY_PATH_MOST], below[TALLY_HUB_NAME_MAX + 8];
    TALLY_SCOPED char *commit = NULL;
    size_t n;

    snprintf(below, sizeof below, "refs/%s", m->revision);
    const bool is_known =
        is_commit(m->revision) || (path_in_cache(path, m, "", below) == TALLY_OK &&
                                   tally_file_read(path, 256, &commit, &n) == TALLY_OK);
    const bool found =
        is_known && find_snapshot(dir, m, commit ? commit : m->revision) == TALLY_OK &&
        is_complete(dir);

    tally_error_clear();
    return found;
}

/* ---- downloading ---- */

static tally_status fail_download(const tally_hub_model *m, const char *why)
{
    char cache[TALLY_PATH_MOST];

    TALLY_TRY(tally_hub_cache(cache));
    return TALLY_FAIL(
        FILE,
        "%s is neither a folder nor in Hugging Face's cache %.200s, and cannot be "
        "downloaded: %.400s; on a machine with access run hf download %s "
        "--revision %s --local-dir DIR, and give DIR",
        m->name, cache, why, m->name, m->revision);
}

/* Takes the reference to the patterns.  m->revision becomes a commit, and dir its folder. */
static tally_status fetch(tally_python *client, tally_hub_model *m, json_t *patterns,
                          char dir[TALLY_PATH_MOST])
{
    char cache[TALLY_PATH_MOST] = "";
    json_auto_t *reply = NULL;

    tally_hub_cache(cache);
    if (tally_python_call(client,
                          json_pack("{s:s, s:s, s:s, s:o}", "name", m->name, "revision",
                                    m->revision, "cache", cache, "files", patterns),
                          &reply))
        return fail_download(m, tally_error_sentence());
    if (json_object_get(reply, "refused"))
        return TALLY_FAIL(FILE,
                          "there is no folder %s, and it cannot be downloaded: %s",
                          m->name, tally_json_text_at(reply, "refused"));
    snprintf(m->revision, sizeof m->revision, "%s",
             tally_json_text_at(reply, "commit"));
    return find_snapshot(dir, m, m->revision);
}

/* A tokenizer that is only missing may come from --data.tokenizer. */
static tally_status check_supported(const char *dir)
{
    __attribute__((cleanup(tally_tokens_close))) tally_tokens tokens = {0};
    tally_pretrained_config config;

    TALLY_TRY(tally_pretrained_read_config(&config, dir));
    if (tally_tokens_read(&tokens, dir) == TALLY_UNSUPPORTED) return TALLY_UNSUPPORTED;
    tally_error_clear();
    return TALLY_OK;
}

/* A model that Tally cannot run is refused before its weights are fetched. */
static tally_status download(tally_hub_model m, char dir[TALLY_PATH_MOST])
{
    __attribute__((cleanup(tally_python_close))) tally_python client = {0};
    const char *name;
    json_t *value;

    if (tally_python_open(&client, &tally_script_hub, "that"))
        return fail_download(&m, tally_error_sentence());
    TALLY_TRY(fetch(&client, &m,
                    json_pack("[s, s, s, s, s, s, s, s, s, s, s, s, s]", "config.json",
                              adapter_config, "vocab.txt", "preprocessor_config.json",
                              "generation_config.json", "tokenizer*",
                              "special_tokens_map.json", "added_tokens.json",
                              "vocab.json", "merges.txt", "chat_template.*",
                              "additional_chat_templates/*", index_file),
                    dir));
    if (!is_adapter(dir)) TALLY_TRY(check_supported(dir));
    json_auto_t *files = list_weight_files(dir);
    json_t *patterns = json_array();

    json_object_foreach(files, name, value)
    {
        json_array_append_new(patterns, json_string(name));
    }
    return fetch(&client, &m, patterns, dir);
}

/* The variable that forbids the network, or NULL. */
static const char *find_offline(void)
{
    static const char *const variables[] = {"HF_HUB_OFFLINE", "TRANSFORMERS_OFFLINE"};

    for (size_t i = 0; i < 2; i++) {
        const char *value = getenv(variables[i]);

        if (value && (strcmp(value, "1") == 0 || *tally_alias_truth(value) == 't'))
            return variables[i];
    }
    return NULL;
}

/* Without a lock, as in a read-only cache, the client's own locks and errors remain. */
static tally_status download_once(const tally_hub_model *m, char dir[TALLY_PATH_MOST])
{
    char path[TALLY_PATH_MOST];
    const char *offline = find_offline();

    if (offline) {
        snprintf(path, sizeof path, "%s is set", offline);
        return fail_download(m, path);
    }
    TALLY_TRY(path_in_cache(path, m, ".locks/", ""));
    if (tally_directory_make(path)) tally_error_clear();
    TALLY_TRY(path_in_cache(path, m, ".locks/", "tally.lock"));
    const tally_lock_request request = {path, TALLY_LOCK_TIMEOUT, .waits = true};
    TALLY_SCOPED_LOCK *lock = NULL;

    if (tally_lock_acquire(&lock, &request, &(tally_lock_owner){0}))
        tally_error_clear();
    return is_cached(m, dir) ? TALLY_OK : download(*m, dir);
}

/* A mistyped path, such as that of a run, is not sent to the Hub. */
static bool is_meant_as_path(const tally_hub_model *m)
{
    char owner[TALLY_HUB_NAME_MAX];

    snprintf(owner, sizeof owner, "%.*s", (int)strcspn(m->name, "/"), m->name);
    return !strchr(m->name, '/') || tally_file_exists(owner) ||
           strcmp(owner, "runs") == 0 ||
           tally_name_ends_in(m->name, tally_model_extensions) ||
           tally_name_ends_in(m->name, ".json .txt .ini .model");
}

tally_status tally_hub_find(const char *path, char dir[TALLY_PATH_MOST])
{
    char mirrored[TALLY_PATH_MOST];
    tally_hub_model m;

    path = tally_mirror_path(path, mirrored);
    if (access(path, F_OK) != 0) {
        const bool is_snapshot = tally_hub_model_of(path, &m);
        const bool is_name = !is_snapshot && parse_name(path, &m);

        if ((is_snapshot || is_name) && is_cached(&m, dir)) return TALLY_OK;
        if (is_snapshot || (is_name && !is_meant_as_path(&m)))
            return download_once(&m, dir);
    }
    return tally_path(dir, "%s", path);
}
