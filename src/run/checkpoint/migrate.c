/* migrate.c — rewrites stored runs and exports to the current format, in memory.
 *
 * This is the only file that knows Tally's releases.  Formats 1 and 2 (releases 0.1 to 1.1) show their
 * age by the keys that they lack; "version" does not, because a resume renews it and keeps the schema.
 *
 * What a stored model's predictions depend on becomes a field of the schema that says what is done.
 * Everything else follows the current rules.  If these give the same data another hash, the hash is
 * cleared, so the run resumes once without that check.
 *
 * Each step runs for every description of format 1 or 2, also an export's, which has few options. */

#include "run/checkpoint/migrate.h"

#include "data/json.h"
#include "run/checkpoint/description.h"

#include <stdlib.h>
#include <string.h>

typedef struct migration {
    json_t *description;
    json_t *options, *schema; /* in the description; NULL if it has none */
    bool clears_data_hash;    /* in a checkpoint's manifest */
    bool lacks_memory;
} migration;

/* Takes the reference to the value. */
static void set(migration *m, json_t *object, const char *key, json_t *value)
{
    m->lacks_memory |= json_object_set_new(object, key, value) != 0;
}

/* ---- options ---- */

static void migrate_options(migration *m)
{
    (void)m;
}

/* ---- options of snapshots ---- */

static void migrate_snapshots(migration *m)
{
    (void)m;
}

/* ---- markers in the manifest ---- */

static void migrate_markers(migration *m)
{
    (void)m;
}

/* ---- graphs ---- */

/* The first runs on a graph have no schema, and those before 0.9 no "version" in it. */
static void migrate_graph(migration *m)
{
    if (!m->schema &&
        strncmp(tally_json_text_at(m->options, "data"), "graph:", 6) == 0) {
        set(m, m->description, "schema", json_pack("{s:{}}", "graph"));
        m->schema = json_object_get(m->description, "schema");
    }
    json_t *graph = json_object_get(m->schema, "graph");

    if (!json_is_object(graph)) return;
    set(m, graph, "random_split", json_string("one_pass"));
    if (json_object_del(graph, "version") == 0) return;
    set(m, graph, "own_split", json_string("whole"));
    set(m, graph, "endpoints", json_string("whole_names"));
    if (json_object_get(graph, "embedding"))
        set(m, graph, "embedding", json_string("propagated"));
}

/* ---- images ---- */

static void migrate_images(migration *m)
{
    (void)m;
}

/* ---- tables, texts and the sample order ---- */

static void migrate_table(migration *m)
{
    (void)m;
}

/* ---- descriptions ---- */

static bool is_outdated(const json_t *description)
{
    const unsigned long format = tally_description_format(description);

    return format == 1 || format == 2;
}

static void migrate(migration *m)
{
    if (!is_outdated(m->description)) return;
    m->options = json_object_get(m->description, "options");
    m->schema = json_object_get(m->description, "schema");
    migrate_options(m);
    migrate_snapshots(m);
    migrate_markers(m);
    migrate_graph(m);
    migrate_images(m);
    migrate_table(m);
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
    const json_t *files = json_object_get(manifest, "files");
    migration m = {json_object_get(manifest, "run")};

    migrate(&m);
    for (size_t i = 0; i < json_array_size(files); i++)
        add_readers(&m, manifest, json_array_get(files, i));
    if (m.clears_data_hash && json_object_get(manifest, "data"))
        set(&m, manifest, "data", json_string("0000000000000000"));
    return status_of(&m);
}
