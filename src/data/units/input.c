/* input.c — the files of a split as units of the block store, and what a schema records of them. */

#include "data/units/input.h"

#include "base/file.h"
#include "data/blocks/group.h"
#include "data/units/grouping.h"

#include <stdlib.h>
#include <string.h>

enum { SMALL_UNITS_MAX = 64 }; /* of the smallest size: 16 MiB */

static const char unit_key[] = "unit_bytes";

static uint64_t combine(uint64_t hash, uint64_t value)
{
    return XXH3_64bits_withSeed(&value, sizeof value, hash);
}

uint64_t tally_hash_texts(uint64_t seed, const char *const *text, size_t n)
{
    for (size_t i = 0; i < n; i++)
        seed = XXH3_64bits_withSeed(text[i] ? text[i] : "",
                                    text[i] ? strlen(text[i]) + 1 : 0, seed);
    return seed;
}

tally_status tally_input_open(tally_input *in, const tally_file_list *files)
{
    *in = (tally_input){files, calloc(files->count + 1, sizeof *in->file)};
    if (!in->file) return TALLY_FAIL(MEMORY, "no memory for %zu files", files->count);
    for (size_t i = 0; i < files->count; i++) {
        in->file[i].path = files->path[i];
        if (strcmp(files->path[i], "-") == 0)
            in->is_transient = true;
        else
            TALLY_TRY(tally_unit_of_file(&in->file[i], files->path[i]));
        in->bytes += in->file[i].bytes;
        in->stamp = combine(in->stamp, in->file[i].stamp);
    }
    in->unit_bytes = tally_unit_bytes(in->bytes);
    in->block_bytes = tally_block_bytes(in->bytes);
    in->groups_files = tally_files_are_grouped(files->count);
    in->is_large =
        !in->is_transient &&
        (tally_group_get()->local || in->bytes > SMALL_UNITS_MAX * tally_unit_bytes(0));
    return TALLY_OK;
}

void tally_input_close(tally_input *in)
{
    tally_block_store_close(in->store);
    tally_strbuf_close(&in->ranges);
    free(in->file);
    *in = (tally_input){0};
}

uint64_t tally_input_key(const tally_input *in, uint64_t settings)
{
    return in->bytes > SMALL_UNITS_MAX * tally_unit_bytes(0)
               ? combine(in->stamp, settings) | 1
               : 0;
}

/* ---- ranges ---- */

static void group_files(tally_input *in, uint64_t min_bytes)
{
    tally_file_range r = {TALLY_WHOLE_FILES};

    for (size_t i = 0; i < in->files->count; i++) {
        r.files.count++;
        r.bytes += in->file[i].bytes;
        if (r.bytes < min_bytes && i + 1 < in->files->count) continue;
        tally_strbuf_add(&in->ranges, &r, sizeof r);
        r = (tally_file_range){TALLY_WHOLE_FILES, .files.first = i + 1};
    }
}

tally_status tally_input_divide(tally_input *in, const tally_row_request *q,
                                tally_encoding e)
{
    const char *const settings[] = {q ? "rows" : "lines", e.name};
    TALLY_SCOPED_ARROW_READER arrow = {0};
    tally_division d = {in->file, in->files->count, in->unit_bytes, in->groups_files,
                        q,        &arrow,           .encoding = e};

    if (in->is_large && !(q && in->files->are_documents))
        return tally_group_once(
            "ranges 2", TALLY_PER_HOST,
            tally_input_key(
                in, tally_hash_texts(in->unit_bytes + in->groups_files, settings, 2)),
            tally_ranges_divide, &d, &in->ranges);
    group_files(in, in->is_large || (!q && in->groups_files) ? in->unit_bytes
                    : q                                      ? UINT64_MAX
                                                             : 0);
    return tally_strbuf_status(&in->ranges);
}

/* ---- units ---- */

static tally_unit unit_of(const tally_input *in, const tally_file_range *r)
{
    const tally_unit *file = &in->file[r->files.first];
    tally_unit unit = {r->files.count == 1 && !in->is_transient ? file->path : NULL,
                       r->first, r->bytes, file->stamp};

    for (size_t i = 1; i < r->files.count; i++)
        unit.stamp = combine(unit.stamp, file[i].stamp);
    return unit;
}

tally_status tally_input_prepare(tally_input *in, tally_store_input how)
{
    const tally_file_range *r = in->ranges.at;
    const size_t count = in->ranges.n / sizeof *r;
    TALLY_SCOPED tally_unit *units = tally_allocate(count + 1, sizeof *units);

    TALLY_TRY(tally_strbuf_status(&in->ranges));
    if (!units) return TALLY_FAIL(MEMORY, "no memory for %zu parts of the data", count);
    for (size_t i = 0; i < count; i++)
        units[i] = unit_of(in, &r[i]);
    how.settings = combine(how.settings, in->block_bytes);
    how.units = units;
    how.count = count;
    how.transient |= in->is_transient;
    tally_block_store_close(in->store);
    return tally_block_store_open(&in->store, &how);
}

bool tally_input_file(void *context, size_t unit, size_t i, char *path)
{
    const tally_input *in = context;
    const tally_span files = tally_input_range(in, unit)->files;

    return i < files.count && !in->is_transient &&
           !tally_path(path, "%s", in->files->path[files.first + i]);
}

tally_status tally_range_open_rows(tally_row_reader *r, const char *path,
                                   const tally_file_range *range, bool *has_rows)
{
    const bool has_groups = range && range->kind == TALLY_ROW_GROUPS;

    *has_rows = true;
    r->request.first_group = has_groups ? range->first : 0;
    r->request.groups = has_groups ? range->end - range->first : 0;
    if (!range || range->kind != TALLY_BYTE_RANGE)
        return tally_row_reader_open(r, path);
    tally_row_reader_close(r);
    TALLY_TRY(tally_stream_open_range(&r->stream, path, range->first, range->end,
                                      r->request.encoding));
    r->stream.type.kind = TALLY_FILE_DOCUMENT;
    *has_rows = r->stream.size > strspn(r->stream.at, " \t\r\n");
    return *has_rows ? tally_row_reader_open(r, NULL) : TALLY_OK;
}

/* ---- the schema ---- */

uint64_t tally_recorded_unit_bytes(const char *schema, const tally_input *train)
{
    /* Hosts with their own files must agree on the schema. */
    const uint64_t local = tally_group_get()->local ? tally_unit_bytes(UINT32_MAX) : 0;

    if (!schema) return local || !train->is_large ? local : train->unit_bytes;
    json_auto_t *json =
        strstr(schema, unit_key) ? json_loads(schema, JSON_ALLOW_NUL, NULL) : NULL;
    const json_int_t bytes = json_integer_value(json_object_get(json, unit_key));

    return bytes > 0 ? (uint64_t)bytes : local;
}

tally_status tally_schema_record_units(tally_source *s, const char *text,
                                       uint64_t unit_bytes)
{
    json_auto_t *json =
        text && unit_bytes ? json_loads(text, JSON_ALLOW_NUL, NULL) : NULL;

    json_object_set_new(json, unit_key, json_integer((json_int_t)unit_bytes));
    free(s->schema);
    s->schema = unit_bytes ? json_dumps(json, JSON_COMPACT)
                : text     ? strdup(text)
                           : NULL;
    return s->schema ? TALLY_OK
                     : TALLY_FAIL(MEMORY, "no memory for the schema of the data");
}

typedef struct hashing {
    const tally_source *source;
    tally_hash_pass *pass;
} hashing;

static tally_status run_passes(void *context, tally_strbuf *out)
{
    const hashing *h = context;
    XXH3_state_t *state = XXH3_createState();
    tally_status status = state ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a hash");
    uint64_t hash = h->source->train_count;

    for (int i = 0; i < 2 && !status; i++) {
        XXH3_64bits_reset_withSeed(state, hash);
        status = h->pass(h->source, i == 1, state);
        hash = XXH3_64bits_digest(state);
    }
    XXH3_freeState(state);
    tally_strbuf_add(out, &hash, sizeof hash);
    return status ? status : tally_strbuf_status(out);
}

tally_status tally_source_hash_in_order(tally_source *s, const tally_input *train,
                                        tally_hash_pass *pass)
{
    TALLY_SCOPED_STRBUF hash = {0};
    hashing h = {s, pass};

    TALLY_TRY(train->is_large ? tally_group_once("hash of rows 1", TALLY_PER_JOB,
                                                 tally_input_key(train, s->hash),
                                                 run_passes, &h, &hash)
                              : run_passes(&h, &hash));
    memcpy(&s->hash, hash.at, sizeof s->hash);
    return TALLY_OK;
}
