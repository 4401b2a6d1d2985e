/* migrate.c — rewrites stored runs and exports to the current format, in memory.
 *
 * This is the only file that knows Tally's releases.  Formats 1 and 2 (releases 0.1 to 1.1) show their
 * age by the keys that they lack; "version" does not, because a resume renews it and keeps the schema.
 *
 * What a stored model's predictions depend on becomes a field of the schema that says what is done.
 * Everything else follows the current rules.  If these give the same data another hash, the run resumes
 * once without that check: see UNCHECKED_DATA_KEY.
 *
 * Each step runs for every description of format 1 or 2, also an export's, which has few options. */

#include "run/checkpoint/migrate.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "data/io/decoder.h"
#include "data/json.h"
#include "run/checkpoint/description.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct migration {
    json_t *description;
    json_t *options, *schema; /* in the description; NULL if it has none */
    bool clears_data_hash;    /* the same rows have another hash */
    bool may_read_other_rows; /* and only then has another hash */
    bool lacks_memory;
} migration;

/* Takes the reference to the value. */
static void set(migration *m, json_t *object, const char *key, json_t *value)
{
    m->lacks_memory |= json_object_set_new(object, key, value) != 0;
}

static bool has_key(const json_t *object, const char *key)
{
    return json_object_get(object, key) != NULL;
}

static bool has_source(const migration *m, const char *name)
{
    const char *data = tally_json_text_at(m->options, "data");

    return strcspn(data, ":") == strlen(name) && strncmp(data, name, strlen(name)) == 0;
}

/* ---- options ---- */

static void drop_from_spec(migration *m, json_t *object, const char *option,
                           const char *key)
{
    for (;;) {
        const char *spec = tally_json_text_at(object, option);
        const tally_substring value = tally_spec_value(NULL, spec, key);

        if (!value.at || m->lacks_memory) return;
        const char *pair = value.at - strlen(key) - 1, *rest = value.at + value.length;

        set(m, object, option,
            *rest ? json_sprintf("%.*s%s", (int)(pair - spec), spec, rest + 1)
                  : json_stringn(spec, (size_t)(pair - 1 - spec)));
    }
}

/* The deleted keys are listed in base/aliases.c, where the parser of specs finds them too. */
static void migrate_options(migration *m)
{
    json_t *flags = json_object_get(m->description, "flags"), *spec;
    char member[TALLY_LABEL_MOST], flag[2 * TALLY_LABEL_MOST];
    const char *option;

    json_object_foreach(m->options, option, spec)
    {
        const char *text = json_is_string(spec) ? json_string_value(spec) : "";

        snprintf(member, sizeof member, "%.*s", (int)strcspn(text, ":"), text);
        /* Before 0.5, Muon had no state for AdamW. */
        if (strcmp(member, "muon") == 0 && strchr(text, ':') &&
            !tally_spec_has_key(text, "tensors"))
            set(m, m->options, option, json_sprintf("%s,tensors=all", text));
        for (const tally_alias *a = NULL;
             (a = tally_alias_next(TALLY_ALIAS_KEY, member, a));) {
            if (a->advice != tally_alias_deleted) continue;
            drop_from_spec(m, m->options, option, a->alias);
            drop_from_spec(m, flags, option, a->alias);
            snprintf(flag, sizeof flag, "%s.%s", option, a->alias);
            json_object_del(flags, flag);
        }
    }
}

/* Up to 1.1 one encoding held for all inputs.  Without it, each file's was guessed, and no run recorded the guess.
 * A file that was declared as UTF-8 went through iconv, and so was not divided. */
static void migrate_encodings(migration *m)
{
    static const char *const keys[][2] = {
        {"encoding"   },
        { "test_encoding",       "test"},
        { "validation_encoding", "validation"},
        { "edges_encoding",      "edges"}
    };
    const char *data = tally_json_text_at(m->options, "data");
    const tally_about *source = tally_spec_member(&tally_source_family, data);
    const tally_substring given = tally_spec_value(NULL, data, "encoding");
    char name[TALLY_LABEL_MOST] = TALLY_UNDECLARED;

    if (!source || (has_source(m, "graph") && !tally_spec_has_key(data, "edges")))
        return;
    if (given.at) snprintf(name, sizeof name, "%.*s", (int)given.length, given.at);
    drop_from_spec(m, m->options, "data", "encoding");
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        data = tally_json_text_at(m->options, "data");
        if (tally_options_find(source, keys[i][0]) &&
            (!i || tally_spec_has_key(data, keys[i][1])))
            set(m, m->options, "data",
                json_sprintf("%s%c%s=%s%s", data, strchr(data, ':') ? ',' : ':',
                             keys[i][0], name,
                             strcasecmp(name, "UTF-8") ? "" : "//TRANSLIT"));
    }
}

/* ---- markers in the manifest ---- */

static void migrate_markers(migration *m)
{
    static const char *const keys[] = {"sum_order", "modeled_overheads",
                                       "balance_tokens", "dataset_objective",
                                       "groups_by_host"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        json_object_del(m->description, keys[i]);
}

/* ---- graphs ---- */

/* The first runs on a graph have no schema, and those before 0.9 no "version" in it. */
static void migrate_graph(migration *m)
{
    if (!m->schema && has_source(m, "graph")) {
        set(m, m->description, "schema", json_pack("{s:{}}", "graph"));
        m->schema = json_object_get(m->description, "schema");
    }
    json_t *graph = json_object_get(m->schema, "graph");

    if (!json_is_object(graph)) return;
    set(m, graph, "random_split", json_string("one_pass"));
    if (has_key(graph, "table"))
        set(m, graph, "ambiguous_endpoints", json_string("taken"));
    if (json_object_del(graph, "version") == 0) return;
    set(m, graph, "own_split", json_string("whole"));
    set(m, graph, "endpoints", json_string("whole_names"));
    if (json_object_get(graph, "embedding"))
        set(m, graph, "embedding", json_string("propagated"));
}

/* ---- images ---- */

/* Before 0.6 a run chose its test images by their resized pixels, and read fewer layouts, formats and
 * label tables.  A published model's schema has "aliases" instead of "reader". */
static void migrate_images(migration *m)
{
    if (!has_key(m->schema, "picture")) return;
    if (!has_key(m->schema, "reader") && !has_key(m->schema, "aliases")) {
        set(m, m->schema, "split_by", json_string("resized"));
        m->may_read_other_rows |=
            has_key(m->schema, "fit"); /* only image files have it */
    }
    json_object_del(m->schema, "reader");
    json_object_del(m->schema, "label_files");
}

/* ---- tables, texts and the sample order ---- */

/* Version 2 (0.8) read declared types and time zones, 3 (0.9) refused dates of an unclear order, and
 * 4 (1.0) read the names of months.  Up to 0.7, small tables had another reader, and no "input_bytes". */
static void migrate_table(migration *m)
{
    json_t *table = has_key(m->schema, "columns")
                        ? m->schema
                        : json_object_get(json_object_get(m->schema, "graph"), "table");
    const json_int_t version = json_integer_value(json_object_get(table, "version"));

    m->clears_data_hash |= has_source(m, "csv") && !has_key(table, "input_bytes");
    if (!json_is_object(table)) return;
    m->may_read_other_rows |=
        has_key(table, "input_bytes") && !has_key(table, "groups_files");
    if (version < 2) set(m, table, "cells", json_string("text"));
    if (version < 3) set(m, table, "unclear_dates", json_string("missing"));
    if (version < 4) set(m, table, "dates", json_string("numeric"));
    set(m, table, "lists", json_string("verbatim"));
    json_object_del(table, "version");
    json_object_del(table, "groups_files");
}

/* 0.5 began to render chat templates exactly.  0.6 began to read all settings of a tokenizer, and changed
 * the rules for quotes, headers, missing labels and folders, which it marked with "reader". */
static void migrate_texts(migration *m)
{
    const char *hash = tally_json_text_at(m->schema, "tokenizer");

    if (has_key(m->schema, "chat") && !has_key(m->schema, "chat_settings"))
        set(m, m->schema, "chat_is_guessed", json_true());
    if (has_key(m->schema, "folder") ? !has_key(m->schema, "settings")
                                     : *hash && !strchr(hash, '-'))
        set(m, m->schema, "basic_tokenizer", json_true());
    if (!has_source(m, "jsonl") && !has_source(m, "labeled_text")) return;
    /* Up to 1.1 this mask also counted the questions after the first. */
    m->may_read_other_rows |=
        strstr(tally_json_text_at(m->options, "data"), "mask=turn") != NULL;
    m->may_read_other_rows |= !has_key(m->schema, "reader");
    json_object_del(m->schema, "reader");
}

/* 0.8 changed the rules for folders, tar shards and int64 tokens, grouped small files, dealt the blocks, and
 * began to list the files.  A run that began without that list got one with "legacy" when it was resumed. */
static void migrate_files(migration *m)
{
    static const char *const sources[] = {
        "csv", "libsvm", "jsonl", "labeled_text", "text", "tokenized", "pictures"};
    json_t *files = json_object_get(m->description, "files");
    const char *version = tally_json_text_at(m->description, "version");
    const bool is_early = files ? has_key(files, "legacy") : strcmp(version, "0.8") < 0;

    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++)
        m->may_read_other_rows |= is_early && has_source(m, sources[i]);
    m->may_read_other_rows |=
        has_key(m->schema, "unit_bytes") && !has_key(m->schema, "groups_files");
    /* Up to 1.1 the rows of JSON Lines that have NaN or Infinity were skipped.  The checksums still apply. */
    TALLY_SCOPED char *names = json_dumps(files, 0);

    m->may_read_other_rows |=
        names && (strstr(names, ".jsonl") || strstr(names, ".ndjson"));
    json_object_del(m->schema, "groups_files");
    json_object_del(m->description, "dealt");
    json_object_del(files, "legacy");
}

/* ---- exports ---- */

/* The first ones, of commit de9f6b6, do not name their permutation of the weights.  No export has a "version". */
static void migrate_export(migration *m)
{
    if (!has_key(m->description, "version") && !has_key(m->description, "torch_order"))
        set(m, m->description, "torch_order", json_integer(1));
}

/* ---- descriptions ---- */

static bool is_outdated(const json_t *description)
{
    const char *format = tally_json_text_at(description, "format");

    return strcmp(format, "tally run 1") == 0 || strcmp(format, "tally run 2") == 0;
}

static void migrate(migration *m)
{
    if (!is_outdated(m->description)) return;
    m->options = json_object_get(m->description, "options");
    m->schema = json_object_get(m->description, "schema");
    migrate_options(m);
    migrate_encodings(m);
    migrate_markers(m);
    migrate_graph(m);
    migrate_images(m);
    migrate_table(m);
    migrate_texts(m);
    migrate_files(m);
    migrate_export(m);
    if (m->clears_data_hash || m->may_read_other_rows)
        set(m, m->description, UNCHECKED_DATA_KEY, json_string(""));
    set(m, m->description, "format", json_string(TALLY_RUN_FORMAT_NAME));
}

static tally_status status_of(const migration *m)
{
    return m->lacks_memory ? TALLY_FAIL(MEMORY, "no memory for a manifest") : TALLY_OK;
}

tally_status tally_migrate_description(json_t *description)
{
    migration m = {description};

    migrate(&m);
    return status_of(&m);
}

/* ---- checkpoints ---- */

/* Before 0.6, only the number of a stage or rank in a file's name says who reads it. */
static void add_readers(migration *m, const json_t *manifest, json_t *file)
{
    const char *name = tally_json_text_at(file, "name"), *dash = strchr(name, '-');
    const json_int_t ranks = json_integer_value(json_object_get(manifest, "ranks")),
                     stages = json_integer_value(json_object_get(manifest, "stages"));

    if (!dash || json_object_get(file, "readers")) return;
    const bool is_of_stage =
        strncmp(name, "weights-", 8) == 0 || strncmp(name, "state-", 6) == 0;
    const uint64_t count = is_of_stage && stages > 0 ? (uint64_t)(ranks / stages) : 1;
    const uint64_t first = strtoull(dash + 1, NULL, 10) * count;

    set(m, file, "readers",
        json_pack("{s:I, s:I}", "first", (json_int_t)first, "count",
                  (json_int_t)count));
}

tally_status tally_migrate_checkpoint(json_t *manifest)
{
    static const char no_hash[] = "0000000000000000";
    const json_t *files = json_object_get(manifest, "files");
    migration m = {json_object_get(manifest, "run")};

    migrate(&m);
    for (size_t i = 0; i < json_array_size(files); i++)
        add_readers(&m, manifest, json_array_get(files, i));
    json_t *hash = json_object_get(manifest, "data");

    if (json_string_length(hash) != strlen(no_hash)) return status_of(&m);
    if (m.may_read_other_rows && !m.clears_data_hash)
        set(&m, m.description, UNCHECKED_DATA_KEY, json_incref(hash));
    /* Those of 0.1 lack the description, which would tell whether the data is a table. */
    if (m.may_read_other_rows || m.clears_data_hash || !m.description)
        set(&m, manifest, "data", json_string(no_hash));
    return status_of(&m);
}

/* ---- arrays of state ---- */

/* Up to 1.1 a state named no optimizer.  Its arrays tell the three defaults apart. */
const char *tally_migrate_optimizer(const tally_safetensors *state)
{
    const char *stored = tally_safetensors_metadata(state, "rule");

    if (stored) return stored;
    if (tally_safetensors_find(state, "rule.v")) return "adamw";
    return tally_safetensors_find(state, "rule.m") ? "signum" : "sgd";
}

bool tally_migrate_may_lack(const char *name)
{
    return strcmp(name, "mix.pulled") == 0 || strcmp(name, "mix.gradients") == 0 ||
           strncmp(name, "mix.final", 9) == 0 || strcmp(name, "trainer.kernel") == 0 ||
           strcmp(name, "trainer.progress") == 0 ||
           strcmp(name, "trainer.unscaled") == 0 ||
           strncmp(name, "trainer.outer_", 14) == 0 ||
           strncmp(name, "passes.", 7) == 0 || strcmp(name, "zeros.history") == 0;
}

/* Only 0.4.0 wrote it. */
bool tally_migrate_ignores(const char *name)
{
    return strcmp(name, "mix.change") == 0;
}
