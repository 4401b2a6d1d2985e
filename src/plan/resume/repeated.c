/* repeated.c — recognizes a command that a run has seen, also with its inputs in other places.
 *
 * A job script may stage its data or its model in a folder whose name changes with each start.  So a run
 * remembers two hashes of a command: of its flags, and of its flags without their paths. */

#include "plan/resume/repeated.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/json.h"
#include "plan/request/names.h"
#include "plan/resume/resume.h"
#include "plan/resume/stored_paths.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

static uint64_t hash_flag(const char *name, const char *value, bool has_paths)
{
    TALLY_SCOPED_STRBUF rest = {0};

    if (!has_paths) stored_paths_omit(name, value, &rest);
    const tally_passage text =
        has_paths ? tally_passage_of(value) : tally_strbuf_text(&rest);

    return XXH3_64bits_withSeed(text.at, text.n, XXH3_64bits(name, strlen(name)));
}

/* Returns whether the list has the hash; otherwise adds it if the command counts.  One that only says
 * where the run and its data are does not. */
static bool remember(tally_strbuf *commands, json_t *flags, bool has_paths, bool adds)
{
    bool counts = false;
    uint64_t sum = 0;
    const char *name;
    char hash[18];
    json_t *value;

    json_object_foreach(flags, name, value)
    {
        if (tally_config_field_is_of(name, PLACEMENT_OPTIONS)) continue;
        counts |= !tally_config_field_is_of(name, "data");
        sum += hash_flag(name, tally_json_text_at(flags, name), has_paths);
    }
    snprintf(hash, sizeof hash, " %016" PRIx64, sum);
    if (strstr(tally_strbuf_text(commands).at, hash + 1)) return true;
    if (counts && adds) tally_strbuf_add_text(commands, hash + !commands->n);
    return false;
}

repetition repeated_remember(tally_strbuf *commands, json_t *flags)
{
    const bool is_exact = remember(commands, flags, true, false);
    const bool is_similar = remember(commands, flags, false, true);

    if (is_exact) return REPEATS_EXACTLY;
    if (is_similar) return REPEATS_WITH_OTHER_PATHS;
    remember(commands, flags, true, true);
    return REPEATS_NOTHING;
}

/* The paths of a command that is repeated exactly may have been replaced by hand, so they count only
 * if the stored ones are gone. */
static bool has_moved(const setting *x, repetition kind, const json_t *options)
{
    char option[TALLY_LABEL_MOST];

    if (!x->typed || !stored_paths_of_flag(x->name, x->typed).count) return false;
    snprintf(option, sizeof option, "%.*s", (int)strcspn(x->name, "."), x->name);
    return kind == REPEATS_WITH_OTHER_PATHS ||
           (!stored_paths_exist(option, tally_json_text_at(options, option)) &&
            stored_paths_exist(x->name, x->value));
}

/* A spec would reset the keys that later commands have changed, so its paths become settings of their
 * own.  The data's keys cannot change, and a model's file is read again with its keys. */
static tally_status add_paths(settings *s, setting x)
{
    const flag_paths paths = stored_paths_of_flag(x.name, x.value);
    char name[2 * TALLY_LABEL_MOST], path[TALLY_PATH_MOST];

    if (strcmp(x.name, "data") == 0 || !paths.count || !*paths.at[0].key ||
        strcmp(paths.at[0].key, "path") == 0)
        return tally_settings_add(s, x);
    TALLY_TRY(tally_array_reserve(&s->at, &s->room, s->count + paths.count, sizeof x));
    for (size_t i = 0; i < paths.count; i++) {
        setting *key = &s->at[s->count++];

        snprintf(name, sizeof name, "%s.%s", x.name, paths.at[i].key);
        snprintf(path, sizeof path, "%.*s", (int)paths.at[i].value.length,
                 paths.at[i].value.at);
        *key = x;
        key->name = tally_settings_keep(s, name);
        key->typed = key->value = tally_settings_keep(s, path);
    }
    return tally_arena_check(&s->texts, "option %s", x.name);
}

tally_status repeated_keep_paths(settings *s, repetition kind, const char *kept,
                                 const json_t *options, json_t *stored_flags)
{
    const size_t given = s->count;
    size_t count = 0;

    for (size_t i = 0; i < given; i++) {
        const setting x = s->at[i];
        const char *stored = tally_json_text_at(stored_flags, x.name);

        if (!has_moved(&x, kind, options) || strcmp(stored, x.typed) == 0) continue;
        if (!tally_config_field_is_of(x.name, kept)) TALLY_TRY(add_paths(s, x));
        if (*stored &&
            hash_flag(x.name, stored, false) == hash_flag(x.name, x.typed, false))
            json_object_set_new(stored_flags, x.name, json_string(x.typed));
    }
    for (size_t i = 0; i < s->count; i++)
        if (i >= given || tally_config_field_is_of(s->at[i].name, kept))
            s->at[count++] = s->at[i];
    s->count = count;
    return TALLY_OK;
}
