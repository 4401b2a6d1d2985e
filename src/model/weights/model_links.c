/* model_links.c — where this machine has the models that its exports name without a path.
 *
 * A saved model must find its base model or tokenizer from any directory of the machine that saved it.
 * A link in ~/.cache/tally/base-models leads there.  Its name is the hash that opening the folder checks. */

#include "model/weights/model_links.h"

#include "base/spec/pairs.h"
#include "data/json.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool find_link(const char *hash, char link[TALLY_PATH_MOST])
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    const bool has_cache = cache && *cache;

    return hash && *hash && !hash[strspn(hash, "0123456789abcdef")] &&
           (has_cache || home) &&
           !tally_path(link, "%s%s/tally/base-models/%s", has_cache ? cache : home,
                       has_cache ? "" : "/.cache", hash);
}

void model_link_add(const char *hash, const char *folder)
{
    char link[TALLY_PATH_MOST], real[TALLY_PATH_MOST], links[TALLY_PATH_MOST];

    if (find_link(hash, link) && realpath(folder, real) &&
        !tally_path(links, "%.*s", (int)(strrchr(link, '/') - link), link) &&
        !tally_directory_make(links)) {
        unlink(link);
        if (symlink(real, link) == 0) return;
    }
    tally_error_clear();
}

void model_link_follow(const char *hash, char folder[TALLY_PATH_MOST])
{
    char link[TALLY_PATH_MOST], real[TALLY_PATH_MOST];

    if (*folder != '/' && !tally_file_exists(folder) && find_link(hash, link) &&
        realpath(link, real))
        memcpy(folder, real, strlen(real) + 1);
}

void model_link_find_tokenizer(json_t *description)
{
    json_t *schema = json_object_get(description, "schema"),
           *options = json_object_get(description, "options");
    const char *data = tally_json_text_at(options, "data"),
               *stored = tally_json_text_at(schema, "folder");
    const tally_substring key = tally_spec_value(NULL, data, "tokenizer");
    char folder[TALLY_PATH_MOST];

    if (!*stored || tally_path(folder, "%s", stored)) return;
    model_link_follow(tally_json_text_at(schema, "xxh3"), folder);
    if (strcmp(folder, stored) == 0) return;
    json_string_set(json_object_get(schema, "folder"), folder);
    const bool needs_brackets = key.length && strchr(folder, ',') && key.at[-1] != '(';

    if (key.length)
        json_object_set_new(options, "data",
                            json_sprintf("%.*s%s%s%s%s", (int)(key.at - data), data,
                                         needs_brackets ? "(" : "", folder,
                                         needs_brackets ? ")" : "",
                                         key.at + key.length));
}
