/* dense_table.c — the files of a table, and the summaries of its units. */

#include "data/tabular/blocks/dense_table.h"

#include "base/option.h"
#include "data/blocks/cache.h"
#include "data/blocks/group.h"
#include "data/io/file_name.h"

#include <string.h>
#include <xxhash.h>

/* ---- files ---- */

static const char *given_path(const tally_dense_table *t, tally_split split)
{
    const tally_csv *o = t->options;

    return split == TALLY_TRAIN  ? o->train
           : split == TALLY_TEST ? o->test
                                 : o->validation;
}

bool tally_dense_table_is_one_file(const tally_dense_table *t)
{
    return t->options->test && strcmp(t->options->train, t->options->test) == 0;
}

const tally_file_list *tally_dense_table_files(const tally_dense_table *t,
                                               tally_split split)
{
    static const tally_file_list none;

    if (split == TALLY_VALIDATE || !tally_dense_table_is_one_file(t))
        return &t->files.of[split];
    return split == TALLY_TRAIN ? &t->files.of[TALLY_TEST] : &none;
}

tally_matrix_part tally_dense_table_part(const tally_dense_table *t, tally_split split)
{
    if (split == TALLY_VALIDATE) return TALLY_PART_VALIDATION;
    return split == TALLY_TEST || tally_dense_table_is_one_file(t) ? TALLY_PART_TEST
                                                                   : TALLY_PART_TRAIN;
}

static tally_status hash_options(tally_dense_table *t, const tally_about *about)
{
    enum { TEXT_MAX = 1 << 18 };

    TALLY_SCOPED char *text = tally_allocate(TEXT_MAX, 1);
    tally_csv o = *t->options;

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the options of a table");
    o.train = o.validation = o.test = NULL;
    TALLY_TRY(tally_options_print(about, &o, text, TEXT_MAX));
    t->settings = XXH3_64bits_withSeed(
        text, strlen(text), sizeof(tally_real) + tally_dense_table_is_one_file(t));
    if (o.reserved_count)
        t->settings = XXH3_64bits_withSeed(
            o.reserved, o.reserved_count * sizeof *o.reserved, t->settings);
    return TALLY_OK;
}

static tally_status stamp_files(tally_dense_table *t, tally_split split)
{
    const tally_file_list *l = tally_dense_table_files(t, split);

    TALLY_TRY(tally_input_open(&t->input[split], l));
    t->has_pipe |= t->input[split].is_transient;
    t->bytes += t->input[split].bytes;
    t->settings =
        XXH3_64bits_withSeed(l->partitions, strlen(l->partitions), t->settings);
    return TALLY_OK;
}

bool tally_folder_has_arrays(const char *path)
{
    return tally_folder_has_parts(path, TALLY_TABLE_ARRAY_NAMES) &&
           !tally_folder_has_examples(path, true);
}

tally_status tally_dense_table_find(tally_dense_table *t, const tally_source *s)
{
    const tally_csv *o = t->options = s->options;
    const char *const paths[] = {o->train, o->validation, o->test};
    tally_cache cache;

    TALLY_TRY(tally_cache_open(&cache, NULL));
    t->large_bytes = cache.min_bytes;
    t->is_local = tally_group_get()->local;
    t->is_exact = s->schema && !*s->schema;
    if (s->schema) t->known = tally_arena_adopt(&t->memory, strdup(s->schema));
    if (s->schema) t->known_json = json_loads(s->schema, 0, NULL);
    TALLY_TRY(hash_options(t, &s->ops->about));
    TALLY_TRY(tally_folder_has_arrays(o->train)
                  ? tally_parts_find(&t->files, paths, TALLY_TABLE_ARRAY_NAMES)
                  : tally_example_files_find(&t->files, paths));
    for (tally_split i = TALLY_TRAIN; i <= TALLY_TEST; i++)
        TALLY_TRY(stamp_files(t, i));
    return tally_arena_check(&t->memory, "a schema");
}

bool tally_dense_table_is_large(const tally_dense_table *t)
{
    return !t->has_pipe &&
           t->bytes * tally_table_expansion(t->input[TALLY_TRAIN].file->path) >=
               t->large_bytes;
}

bool tally_dense_table_is_unlabeled(const tally_dense_table *t, tally_split split,
                                    const tally_schema *schema)
{
    const tally_file_list *l = tally_dense_table_files(t, split);

    for (size_t i = 0; i < l->count; i++)
        if (given_path(t, split) ||
            !tally_csv_is_unlabeled(t->options, schema, l->path[i], split))
            return false;
    return l->count > 0;
}

tally_status tally_dense_table_advise(const tally_dense_table *t, tally_split split,
                                      tally_status status)
{
    if (status != TALLY_FORMAT || given_path(t, split)) return status;
    return TALLY_FAIL(FORMAT, "%s; --%s-data names another file",
                      tally_error_sentence(), tally_split_words[split]);
}

/* ---- blocks and summaries ---- */

uint64_t tally_table_expansion(const char *path)
{
    return tally_name_is_compressed(path) ||
                   tally_name_ends_in(path, TALLY_TABLE_ARROW_NAMES)
               ? 4
               : 1;
}

void tally_summary_take(tally_passage *from, void *to, size_t bytes)
{
    const size_t n = bytes < from->n ? bytes : from->n;

    memset(to, 0, bytes);
    if (n == 0) return;
    memcpy(to, from->at, n);
    from->at += n;
    from->n -= n;
}

void tally_summary_add_text(tally_strbuf *to, const char *text)
{
    tally_strbuf_add(to, text, strlen(text) + 1);
}

const char *tally_summary_take_text(tally_passage *from)
{
    const char *text = from->at;
    const size_t n = from->n ? strnlen(text, from->n) : 0;

    if (n == from->n) return "";
    from->at += n + 1;
    from->n -= n + 1;
    return text;
}
