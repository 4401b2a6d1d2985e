/* column_union.c — the names of the columns of all parts of a table.
 *
 * A store without blocks reads the headers and the keys, on all ranks and threads, and caches them.  Its
 * summaries are JSON: the widest header or object, whose order of names the table gets, and the parts
 * as [file, format, {name: ...}], without those that repeat the one before. */

#include "data/tabular/blocks/column_union.h"

#include "base/text.h"
#include "data/blocks/cache.h"
#include "data/blocks/hosts.h"
#include "data/tabular/blocks/dense_table.h"
#include "data/units/input.h"

#include <stdlib.h>

typedef enum format { DELIMITED, OBJECTS, ARROW } format;

typedef struct survey {
    tally_input input; /* first, for tally_input_file; it borrows `file` */
    tally_row_request request;
    tally_division division;
    json_t *parts, *widest;
} survey;

/* ---- the names of each part ---- */

static void close_reader(void *workspace)
{
    tally_row_reader_close(workspace);
}

static tally_status add_json(tally_strbuf *out, const json_t *json)
{
    TALLY_SCOPED char *text = json_dumps(json, JSON_COMPACT);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the names of columns");
    tally_summary_add_text(out, text);
    return TALLY_OK;
}

static json_t *names_of(const json_t *part)
{
    return json_array_get(part, 2);
}

static bool is_of(const json_t *part, format f)
{
    return json_integer_value(json_array_get(part, 1)) == f;
}

static tally_status list_unit(void *context, size_t unit, void *workspace,
                              tally_unit_writer *w)
{
    const survey *s = context;
    const tally_file_range *range = tally_input_range(&s->input, unit);
    tally_row_reader *r = workspace;
    json_auto_t *summary = json_pack("[{}, []]");
    json_t *widest = json_array_get(summary, 0), *parts = json_array_get(summary, 1);
    const json_t *previous = NULL;
    uint64_t header = 0;

    r->request = s->request;
    for (size_t i = 0; i < range->files.count; i++) {
        json_auto_t *names = json_object();
        const bool is_range = range->kind == TALLY_BYTE_RANGE;
        const tally_status status = tally_row_reader_list_columns(
            r, s->input.files->path[range->files.first + i], range->first,
            is_range ? range->end : 0, &header, names, widest);

        if (status != TALLY_FORMAT && status != TALLY_OPTION) TALLY_TRY(status);
        const format f = r->arrow.path ? ARROW : r->dialect.file ? DELIMITED : OBJECTS;

        tally_error_clear();
        if (f != OBJECTS) tally_keys_keep_widest(widest, names);
        if (i && (!json_object_size(names) || json_equal(names, previous))) continue;
        json_array_append_new(parts, json_pack("[I, i, O]", (json_int_t)i, f, names));
        previous = names;
    }
    return add_json(tally_unit_summary(w), summary);
}

/* s->parts <- those of this host, with the path in the place of the file's number. */
static tally_status list_parts(survey *s, uint64_t settings)
{
    enum { BYTES_PER_PYTHON = 64 << 20 };

    tally_input *in = &s->input;
    const uint64_t bytes = in->bytes * tally_table_expansion(in->file->path);
    tally_store_input how = {"column names 2",
                             settings,
                             .bytes = bytes,
                             .build = list_unit,
                             .workspace_bytes = sizeof(tally_row_reader),
                             .close_workspace = close_reader,
                             .context = s,
                             .file = tally_input_file};
    tally_cache cache;

    if (tally_file_is_arrow(in->file->path))
        how.max_threads =
            (int)(in->bytes / BYTES_PER_PYTHON / (uint64_t)tally_group_get()->size) + 1;
    TALLY_TRY(tally_cache_open(&cache, NULL));
    TALLY_TRY(tally_group_once(
        "ranges of names 1", TALLY_PER_HOST,
        bytes < cache.min_bytes ? 0
                                : (in->stamp + settings + s->division.unit_bytes) | 1,
        tally_ranges_divide, &s->division, &in->ranges));
    TALLY_TRY(tally_input_prepare(in, how));
    const tally_store_index *index = tally_store_index_of(in->store);

    for (size_t u = 0; u < index->own_units; u++) {
        const tally_file_range *range = tally_input_range(in, u);
        json_auto_t *summary =
            json_loads(index->unit[index->first_own + u].summary.at, 0, NULL);
        json_t *part;
        size_t i;

        tally_keys_keep_widest(s->widest, json_array_get(summary, 0));
        json_array_foreach(json_array_get(summary, 1), i, part)
        {
            const size_t file = (size_t)json_integer_value(json_array_get(part, 0));

            json_array_set_new(
                part, 0,
                json_string_nocheck(in->files->path[range->files.first + file]));
            if (range->first)
                json_object_update(
                    names_of(json_array_get(s->parts, json_array_size(s->parts) - 1)),
                    names_of(part));
            else
                json_array_append(s->parts, part);
        }
    }
    return TALLY_OK;
}

/* ---- their union ---- */

typedef struct column_union {
    json_t *names;
    tally_column_names index;
    json_t *sets;        /* the first part with each set of names */
    tally_strbuf owners; /* size_t, by column: the sets that have it */
} column_union;

static void close_union(column_union *u)
{
    json_decref(u->names);
    json_decref(u->sets);
    tally_column_names_close(&u->index);
    tally_strbuf_close(&u->owners);
}

static size_t *owners_of(const column_union *u, const char *name)
{
    size_t k;

    return u->owners.n && tally_column_names_find(&u->index, name, false, &k)
               ? (size_t *)u->owners.at + k
               : NULL;
}

/* The first part with a list v decides whether it is one column, or v[0], v[1], ... */
static bool is_known_list(const column_union *u, const char *name)
{
    const int n = (int)strcspn(name, "[");
    char list[TALLY_WORD_MOST], item[TALLY_WORD_MOST];

    snprintf(list, sizeof list, "%.*s", n, name);
    snprintf(item, sizeof item, "%.*s[0]", n, name);
    return owners_of(u, list) || owners_of(u, item);
}

static bool has_label(json_t *names, const char *label)
{
    char wanted[TALLY_WORD_MOST], folded[TALLY_WORD_MOST];

    if (json_object_get(names, label)) return true;
    tally_string_fold(label, wanted);
    for (void *k = json_object_iter(names); k; k = json_object_iter_next(names, k)) {
        tally_string_fold(json_object_iter_key(k), folded);
        if (strcmp(folded, wanted) == 0) return true;
    }
    return false;
}

static tally_status add_part(column_union *u, json_t *part)
{
    json_t *names = names_of(part);
    TALLY_SCOPED char *set = json_dumps(names, JSON_COMPACT | JSON_SORT_KEYS);
    const size_t before = json_array_size(u->names);

    if (!set || json_object_get(u->sets, set)) return TALLY_OK;
    json_object_set(u->sets, set, part);
    for (void *k = json_object_iter(names); k; k = json_object_iter_next(names, k)) {
        const char *name = json_object_iter_key(k);
        size_t *owners = owners_of(u, name);

        if (owners)
            ++*owners;
        else if (*name && !(is_of(part, ARROW) && is_known_list(u, name)))
            json_array_append_new(u->names, json_string(name));
    }
    for (size_t k = before; k < json_array_size(u->names); k++) {
        tally_strbuf_add(&u->owners, &(size_t){1}, sizeof(size_t));
        TALLY_TRY(tally_column_names_add(
            &u->index, json_string_value(json_array_get(u->names, k)), k));
    }
    return json_array_size(u->names) <= TALLY_CELLS_MOST
               ? tally_strbuf_status(&u->owners)
               : TALLY_FAIL(FORMAT, "the table has more than %d columns",
                            TALLY_CELLS_MOST);
}

/* A part must share half of its features with the other parts, or half of theirs. */
static tally_status check_related(const column_union *u, const size_t *label)
{
    const char *set;
    json_t *part;

    json_object_foreach(u->sets, set, part)
    {
        json_t *names = names_of(part);
        size_t shared = 0, own = 0;

        for (void *k = json_object_iter(names); k;
             k = json_object_iter_next(names, k)) {
            const size_t *owners = owners_of(u, json_object_iter_key(k));

            if (owners && owners != label) ++*(*owners > 1 ? &shared : &own);
        }
        if (own <= shared ||
            json_array_size(u->names) <= own + 2 * shared + (label != NULL))
            continue;
        void *other = json_object_iter(u->sets);

        if (json_object_iter_value(other) == part)
            other = json_object_iter_next(u->sets, other);
        return TALLY_FAIL(
            FORMAT,
            "%s and %s have unrelated columns, so they are no parts of one table; move one away, or name the parts with a pattern",
            json_string_value(json_array_get(part, 0)),
            json_string_value(json_array_get(json_object_iter_value(other), 0)));
    }
    return TALLY_OK;
}

/* A line of text without the label may be a row, not a header.  label may be NULL. */
static tally_status unite(const json_t *parts, json_t *widest, const char *label,
                          json_t **names)
{
    __attribute__((cleanup(close_union)))
    column_union u = {json_array(), .sets = json_object()};
    json_t *part;
    size_t i;

    json_array_foreach(parts, i, part)
    {
        if (!label || !is_of(part, DELIMITED) || has_label(names_of(part), label))
            TALLY_TRY(add_part(&u, part));
    }
    TALLY_TRY(check_related(&u, label ? owners_of(&u, label) : NULL));
    *names = json_array();
    for (void *k = json_object_iter(widest); k; k = json_object_iter_next(widest, k)) {
        size_t *owners = owners_of(&u, json_object_iter_key(k));

        if (!owners || !*owners) continue;
        *owners = 0;
        json_array_append(
            *names, json_array_get(u.names, (size_t)(owners - (size_t *)u.owners.at)));
    }
    for (size_t k = 0; u.owners.at && k < u.owners.n / sizeof k; k++)
        if (((size_t *)u.owners.at)[k])
            json_array_append(*names, json_array_get(u.names, k));
    return TALLY_OK;
}

/* out <- the name of the label, which the option may give as a number in the first part.  If that has no
 * header, the name is empty: what looks like a header in another part is then a row. */
static tally_status name_label(void *context, tally_strbuf *out)
{
    const survey *s = context;
    const char *label = s->request.label;
    json_t *names = names_of(json_array_get(s->parts, 0));
    uint64_t number;

    if (!has_label(names, label) && tally_text_count(label, &number)) {
        void *k = json_object_iter(names);

        while (k && --number)
            k = json_object_iter_next(names, k);
        label = k ? json_object_iter_key(k) : "";
    }
    tally_summary_add_text(out, label);
    return TALLY_OK;
}

/* Each host sends only its union. */
static tally_status unite_hosts(const survey *s, const char *label, json_t **names)
{
    json_auto_t *own = NULL;
    json_auto_t *all = json_array();
    json_auto_t *widest = json_object();
    TALLY_SCOPED_STRBUF message = {0};
    TALLY_SCOPED_GATHERED hosts = {0};
    tally_status status = unite(s->parts, s->widest, label, &own);

    if (!status) status = add_json(&message, own);
    TALLY_TRY(tally_hosts_gather("column names", status, &message, &hosts));
    for (size_t h = 0; h < hosts.count; h++) {
        json_auto_t *list = json_loads(hosts.of[h].at, 0, NULL);
        json_t *set = json_object();

        for (size_t k = 0; k < json_array_size(list); k++)
            json_object_set_new(set, json_string_value(json_array_get(list, k)),
                                json_true());
        tally_keys_keep_widest(widest, set);
        json_array_append_new(
            all, json_pack("[o, i, o]", json_sprintf("the data of host %zu", h + 1),
                           DELIMITED, set));
    }
    return unite(all, widest, label, names);
}

static void close_survey(survey *s)
{
    s->input.file = NULL;
    tally_input_close(&s->input);
    json_decref(s->parts);
    json_decref(s->widest);
}

tally_status tally_column_union_find(const tally_input *in, tally_row_request q,
                                     uint64_t settings, json_t **names, json_t *typed)
{
    __attribute__((cleanup(close_survey)))
    survey s = {*in, q, .parts = json_array(), .widest = json_object()};
    TALLY_SCOPED_STRBUF label = {0};

    s.request.partitions = s.request.extra_partitions = in->files->partitions;
    s.division =
        (tally_division){in->file, in->files->count, in->unit_bytes, true, &s.request};
    TALLY_TRY(list_parts(&s, settings));
    for (size_t i = 0; typed && i < json_array_size(s.parts); i++) {
        const json_t *part = json_array_get(s.parts, i);

        for (void *k = json_object_iter(names_of(part)); k && is_of(part, ARROW);
             k = json_object_iter_next(names_of(part), k))
            if (!json_object_get(typed, json_object_iter_key(k)))
                json_object_set(typed, json_object_iter_key(k),
                                json_array_get(part, 0));
    }
    if (!q.label) return unite(s.parts, s.widest, NULL, names);
    TALLY_TRY(tally_group_once("label name", TALLY_PER_JOB, 0, name_label, &s, &label));
    return *(const char *)label.at ? unite_hosts(&s, label.at, names) : TALLY_OK;
}
