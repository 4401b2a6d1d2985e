/* snapshot.c — the files of a Hub model that Tally needs, and whether a cache has them.
 *
 * A snapshot has only the files that some program has asked for.  huggingface_hub's
 * snapshot_download also stores the listing of the commit, which tells what is missing:
 *
 *     CACHE/models--OWNER--NAME/trees/COMMIT.json       {"files": {"config.json": {...}, ...}} */

#include "model/pretrained/hub/snapshot.h"

#include "data/json.h"
#include "model/pretrained/pretrained.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char single_file[] = "model.safetensors",
                  index_file[] = "model.safetensors.index.json",
                  adapter_config[] = "adapter_config.json",
                  adapter_file[] = "adapter_model.safetensors",
                  tokenizer_file[] = "tokenizer.json";

typedef struct small_file {
    const char *pattern;
    const char
        *substitute; /* beside this file it is not read, only exported; or NULL */
} small_file;

/* The first match counts. */
static const small_file small_files[] = {
    {"config.json"             },
    {adapter_config            },
    {"generation_config.json"  },
    {"preprocessor_config.json"},
    {index_file,                 single_file},
    {"tokenizer_config.json"                         },
    {"tokenizer*", tokenizer_file},
    {"vocab.json",            tokenizer_file},
    {"vocab.txt",               tokenizer_file},
    {"merges.txt",                          tokenizer_file},
    {"special_tokens_map.json"},
    {"added_tokens.json"              },
    {"chat_template.*",                          "chat_template.jinja"},
    {"additional_chat_templates/*"                            },
    {NULL           }
};

static bool has_file(const char *dir, const char *name)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/%s", dir, name) == TALLY_OK && access(path, R_OK) == 0;
}

bool tally_snapshot_is_adapter(const char *dir)
{
    return has_file(dir, adapter_config) && !has_file(dir, "config.json");
}

json_t *tally_snapshot_small_files(void)
{
    json_t *patterns = json_array();

    for (const small_file *f = small_files; f->pattern; f++)
        json_array_append_new(patterns, json_string(f->pattern));
    return patterns;
}

json_t *tally_snapshot_weight_files(const char *dir)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *index = NULL;
    json_auto_t *shards = json_object();
    json_t *files = json_array(), *file;
    const char *tensor;

    if (!has_file(dir, single_file) && has_file(dir, index_file) &&
        (tally_path(path, "%s/%s", dir, index_file) ||
         tally_json_read(path, 0, &index)))
        tally_error_clear();
    json_object_foreach(json_object_get(index, "weight_map"), tensor, file)
    {
        const char *name = json_string_value(file);

        if (!name || json_object_get(shards, name)) continue;
        json_object_set(shards, name, file);
        json_array_append(files, file);
    }
    if (json_array_size(files) == 0)
        json_array_append_new(
            files,
            json_string(tally_snapshot_is_adapter(dir) ? adapter_file : single_file));
    return files;
}

static bool has_weights(const char *dir)
{
    json_auto_t *files = tally_snapshot_weight_files(dir);

    for (size_t i = 0; i < json_array_size(files); i++)
        if (!has_file(dir, json_string_value(json_array_get(files, i)))) return false;
    return files != NULL;
}

/* A config that cannot be read is reported when the model opens. */
static bool has_preprocessing(const char *dir)
{
    tally_pretrained_config c;

    if (has_file(dir, tokenizer_file) || has_file(dir, "merges.txt") ||
        has_file(dir, "vocab.txt") || has_file(dir, "preprocessor_config.json"))
        return true;
    return tally_pretrained_read_config(&c, dir) == TALLY_OK &&
           !c.architecture->class_name; /* timm's */
}

static void set_missing(tally_snapshot *s, const char *name)
{
    s->state = TALLY_SNAPSHOT_PARTIAL;
    snprintf(s->missing, sizeof s->missing, "%s", name);
}

/* Without a listing, only the files that every model has can be missed. */
static void check_unlisted(tally_snapshot *s)
{
    s->state = TALLY_SNAPSHOT_USABLE;
    if (tally_snapshot_is_adapter(s->dir)) return;
    if (!has_file(s->dir, "config.json"))
        set_missing(s, "config.json");
    else if (!has_preprocessing(s->dir))
        set_missing(s, "its tokenizer or preprocessor");
}

static void check_listed(tally_snapshot *s, json_t *files)
{
    const char *name;
    json_t *entry;

    s->state = TALLY_SNAPSHOT_COMPLETE;
    json_object_foreach(files, name, entry)
    {
        const small_file *f = small_files;

        while (f->pattern && fnmatch(f->pattern, name, 0) != 0)
            f++;
        if (!f->pattern || has_file(s->dir, name)) continue;
        if (!f->substitute || !has_file(s->dir, f->substitute)) {
            set_missing(s, name);
            return;
        }
        s->state = TALLY_SNAPSHOT_USABLE;
    }
}

void tally_snapshot_check(tally_snapshot *s)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *listing = NULL;

    s->state = TALLY_SNAPSHOT_ABSENT;
    if (!has_weights(s->dir)) return;
    const bool is_listed =
        !tally_path(path, "%s/../../trees/%s.json", s->dir, basename(s->dir)) &&
        !tally_json_read(path, 0, &listing) &&
        json_is_object(json_object_get(listing, "files"));

    if (is_listed)
        check_listed(s, json_object_get(listing, "files"));
    else
        check_unlisted(s);
    tally_error_clear();
}
