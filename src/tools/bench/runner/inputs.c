/* inputs.c — the hashes of the files that the options of a benchmark's row name.
 *
 *     a file                       its contents
 *     a model or a tokenizer       those of the weights, configurations and vocabularies in its folder
 *     --init-from a run            those of the checkpoint that is read
 *     --batch-shares of a run      those of its metrics
 *
 * Folders and patterns of samples are left to the hash of the data source.  A path that does not
 * exist is left to the run, which reports it. */

#include "tools/bench/runner/inputs.h"

#include "base/system/directory.h"
#include "data/json.h"
#include "model/pretrained/hub/hub.h"
#include "model/weights/weight_files.h"
#include "plan/request/names.h"
#include "plan/resume/stored_paths.h"
#include "run/checkpoint/checkpoint.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>

static const char model_files[] =
    "@(*.safetensors*|*.gguf|*.jinja|?(*_)config.json|manifest.json|tokenizer*|vocab.*|"
    "merges.txt|*_tokens*.json|chat_template.*|additional_chat_templates)";

typedef struct hashes {
    json_t *files, *cache;
} hashes;

/* ---- contents ---- */

static tally_status read_hash(const char *path, uint64_t *hash)
{
    enum { BLOCK_BYTES = 1 << 16 };

    char block[BLOCK_BYTES];
    FILE *file = fopen(path, "rb");

    if (!file) return TALLY_FAIL_ERRNO(errno, "cannot open %s", path);
    *hash = 0;
    while (!feof(file) && !ferror(file))
        *hash = XXH3_64bits_withSeed(block, fread(block, 1, sizeof block, file), *hash);
    const int error = ferror(file) ? errno : 0;

    fclose(file);
    return error ? TALLY_FAIL_ERRNO(error, "cannot read %s", path) : TALLY_OK;
}

static tally_status hash_file(json_t *cache, const char *path, const struct stat *info,
                              uint64_t *hash)
{
    char version[128];

    snprintf(version, sizeof version, "%ju %ju %jd %jd.%ld", (uintmax_t)info->st_dev,
             (uintmax_t)info->st_ino, (intmax_t)info->st_size,
             (intmax_t)info->st_ctim.tv_sec, info->st_ctim.tv_nsec);
    const json_t *cached = json_object_get(cache, version);

    *hash = (uint64_t)json_integer_value(cached);
    if (cached) return TALLY_OK;
    TALLY_TRY(read_hash(path, hash));
    json_object_set_new(cache, version, json_integer((json_int_t)*hash));
    return TALLY_OK;
}

static tally_status hash_path(json_t *cache, const char *path, uint64_t *hash);

typedef struct folder_sum {
    json_t *cache;
    uint64_t *hash;
} folder_sum;

/* A sum does not depend on the order of the listing. */
static tally_status add_entry(const void *context, const char *folder, const char *name)
{
    const folder_sum *sum = context;
    char path[TALLY_PATH_MOST];
    uint64_t hash;

    if (fnmatch(model_files, name, FNM_EXTMATCH) != 0) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    TALLY_TRY(hash_path(sum->cache, path, &hash));
    if (hash) *sum->hash += XXH3_64bits_withSeed(name, strlen(name), hash);
    return TALLY_OK;
}

/* *hash <- 0 for what is neither a file nor a folder with model files.  A pipe can be read only once. */
static tally_status hash_path(json_t *cache, const char *path, uint64_t *hash)
{
    struct stat info;

    *hash = 0;
    if (stat(path, &info) != 0) return TALLY_OK;
    if (S_ISDIR(info.st_mode))
        return tally_directory_visit(path, "*", add_entry, &(folder_sum){cache, hash});
    return S_ISREG(info.st_mode) ? hash_file(cache, path, &info, hash) : TALLY_OK;
}

/* ---- what a path stands for ---- */

static tally_status find_weights(const char *start, char source[TALLY_PATH_MOST])
{
    TALLY_SCOPED uint64_t *steps = NULL;
    uint64_t best_step;
    size_t count;

    if (tally_weight_files_is_index(start))
        return tally_path_beside(source, start, ".");
    if (!tally_is_directory(start)) return tally_path(source, "%s", start);
    TALLY_TRY(tally_checkpoint_find_best(start, source, &best_step));
    if (best_step) return TALLY_OK;
    TALLY_TRY(tally_checkpoint_list(start, &steps, &count));
    return count ? tally_checkpoint_path(source, start, steps[0], "")
                 : tally_path(source, "%s", start);
}

static bool may_be_on_hub(const char *option, const char *key)
{
    return tally_config_field_is_of(option, "model adapter") &&
           strcmp(key, "path") != 0;
}

static bool holds_samples(const char *option, const char *key, const char *path)
{
    return strcmp(option, "data") == 0 && tally_is_directory(path) &&
           !tally_config_field_is_of(key, "tokenizer bpe pretrained templates");
}

/* source <- the file or folder that is read; "": none. */
static tally_status find_source(const char *option, const char *key, const char *path,
                                char source[TALLY_PATH_MOST])
{
    if (strcmp(option, "start") == 0) return find_weights(path, source);
    if (strcmp(option, "batch_shares") == 0)
        return tally_path(source, "%s/metrics.jsonl", path);
    if (may_be_on_hub(option, key) && !tally_hub_find(path, source)) return TALLY_OK;
    tally_error_clear();
    return tally_path(source, "%s", holds_samples(option, key, path) ? "" : path);
}

static tally_status add_path(const hashes *h, const char *option, const char *key,
                             const char *path)
{
    char source[TALLY_PATH_MOST], name[TALLY_PATH_MOST];
    uint64_t hash;

    TALLY_TRY(find_source(option, key, path, source));
    TALLY_TRY(hash_path(h->cache, source, &hash));
    if (!hash) return TALLY_OK;
    TALLY_TRY(tally_path(name, "%s", path));
    tally_hub_remove_cache_path(name);
    return json_object_set_new(h->files, name, json_sprintf("%016" PRIx64, hash))
               ? TALLY_FAIL(MEMORY, "no memory for the hash of %s", path)
               : TALLY_OK;
}

/* ---- the paths in options ---- */

static tally_status add_stored(const void *h, const char *option, const char *key,
                               char *path)
{
    return add_path(h, option, key, path);
}

/* name: an option or a key, such as "model" or "model.path". */
static tally_status add_flag(const hashes *h, const char *name, tally_substring value)
{
    char spec[TALLY_SPEC_MOST], option[TALLY_LABEL_MOST], path[TALLY_PATH_MOST];
    const char *dot = strchr(name, '.');

    if (!value.length) return TALLY_OK;
    snprintf(spec, sizeof spec, "%.*s", (int)value.length, value.at);
    snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
    const flag_paths paths = stored_paths_of_flag(name, spec);

    for (size_t i = 0; i < paths.count; i++) {
        const tally_substring found = paths.at[i].value;

        TALLY_TRY(tally_path(path, "%.*s", (int)found.length, found.at));
        TALLY_TRY(add_path(h, option, dot ? dot + 1 : paths.at[i].key, path));
    }
    return TALLY_OK;
}

static tally_status add_options(const hashes *h, json_t *options)
{
    json_auto_t *description = json_pack("{s:O}", "options", options);
    const char *game = tally_json_text_at(options, "game");

    if (!description) return TALLY_FAIL(MEMORY, "no memory for the options");
    TALLY_TRY(stored_paths_visit(description, add_stored, h));
    TALLY_TRY(add_flag(h, "model", tally_spec_value(NULL, game, "discriminator")));
    TALLY_TRY(add_flag(h, "model", tally_spec_value(NULL, game, "generator")));
    return add_path(h, "batch_shares", "", tally_json_text_at(options, "batch_shares"));
}

/* range: NAME=A|B */
static tally_status add_range(const hashes *h, const char *range)
{
    char flag[TALLY_LABEL_MOST], field[TALLY_LABEL_MOST];
    const char *at = range + strcspn(range, "=");

    snprintf(flag, sizeof flag, "%.*s", (int)(at - range), range);
    const char *name = tally_config_field(flag, field);

    while (*at) {
        const tally_substring value = {at + 1, strcspn(at + 1, "|")};

        TALLY_TRY(add_flag(h, name, value));
        at = value.at + value.length;
    }
    return TALLY_OK;
}

tally_status bench_inputs_hash(const bench_candidate *x, const char *const *vary,
                               json_t *cache, json_t **files)
{
    const hashes h = {json_object(), cache};

    *files = h.files;
    if (x->refusal) return TALLY_OK;
    TALLY_TRY(add_options(&h, x->options));
    for (; *vary; vary++)
        TALLY_TRY(add_range(&h, *vary));
    return TALLY_OK;
}
