/* reader.c — reads the encoded images of a shard in order.
 *
 * In a tar file, consecutive members whose names agree up to the first dot are a sample, as
 * WebDataset defines it: 0001.jpg with 0001.cls, or with 0001.json that has a key "label".
 * An extension that occurs again starts another sample. */

#include "data/image/shards/reader.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/image/folder/names.h"
#include "data/json.h"
#include "data/rows/files.h"

#include <archive.h>
#include <archive_entry.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <xxhash.h>

enum { READ_BYTES = 256 << 10, MEMBER_BYTES_MAX = 1 << 30 };

static bool is_label(const tally_shard_reader *r, const char *name)
{
    static const char *const usual[] = {"cls", "label", "labels", "class"};

    if (r->label_name) return strcmp(name, r->label_name) == 0;
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (strcasecmp(name, usual[i]) == 0) return true;
    return false;
}

static void set_label(tally_shard_reader *r, tally_passage text)
{
    while (text.n && strchr(" \t\r\n", text.at[text.n - 1]))
        text.n--;
    r->label.n = 0;
    tally_strbuf_add(&r->label, text.at, text.n);
}

static tally_status set_json_label(tally_shard_reader *r, const json_t *value)
{
    if (!value || json_is_null(value)) return TALLY_OK;
    if (json_is_array(value) || json_is_object(value))
        return TALLY_FAIL(FORMAT,
                          "%s: the label of %s has several values, expected one",
                          r->path, r->name);
    TALLY_SCOPED char *text = json_dumps(value, TALLY_CELL_JSON_FLAGS);

    set_label(
        r, tally_passage_of(json_is_string(value) ? json_string_value(value) : text));
    return TALLY_OK;
}

/* ---- tar ---- */

static tally_status tar_error(const tally_shard_reader *r)
{
    const char *why = archive_error_string(r->tar);

    return TALLY_FAIL(FORMAT, "%s is damaged or is no tar file: %s", r->path,
                      why ? why : "invalid data");
}

static const char *member_name(const tally_shard_reader *r)
{
    const char *name = archive_entry_pathname(r->entry);

    if (!name) name = archive_entry_pathname_utf8(r->entry);
    return name ? name : "";
}

static struct archive *new_archive(void)
{
    struct archive *tar = archive_read_new();

    if (!tar) return NULL;
    archive_read_support_filter_gzip(tar);
    archive_read_support_filter_xz(tar);
    archive_read_support_filter_bzip2(tar);
    archive_read_support_filter_zstd(tar);
    archive_read_support_format_tar(tar);
    return tar;
}

/* Whether the header that has just failed lies behind the end of the file's first archive, and no
 * other member does.  tar ignores such bytes too. */
static bool has_trailing_bytes(const tally_shard_reader *r)
{
    struct archive *tar = new_archive();
    struct archive_entry *entry;
    int code =
        tar ? archive_read_open_filename(tar, r->path, READ_BYTES) : ARCHIVE_FATAL;
    int members = -1;

    for (; code == ARCHIVE_OK || code == ARCHIVE_WARN; members++)
        code = archive_read_next_header(tar, &entry);
    archive_read_free(tar);
    return code == ARCHIVE_EOF && members + 1 == archive_file_count(r->tar);
}

static tally_status next_member(tally_shard_reader *r)
{
    int code;

    /* A warning is about a name that the locale cannot represent. */
    while ((code = archive_read_next_header(r->tar, &r->entry)) == ARCHIVE_OK ||
           code == ARCHIVE_WARN) {
        const char *base = tally_base_name(member_name(r));

        if (archive_entry_filetype(r->entry) != AE_IFDIR && *base != '.' &&
            strchr(base, '.'))
            return TALLY_OK;
    }
    r->entry = NULL;
    return code == ARCHIVE_EOF || has_trailing_bytes(r) ? TALLY_OK : tar_error(r);
}

static tally_status open_tar(tally_shard_reader *r)
{
    r->tar = new_archive();
    if (!r->tar) return TALLY_FAIL(MEMORY, "no memory to read %s", r->path);
    if (!r->is_legacy)
        archive_read_set_format_option(r->tar, "tar", "read_concatenated_archives",
                                       "1");
    if (archive_read_open_filename(r->tar, r->path, READ_BYTES) != ARCHIVE_OK)
        return tar_error(r);
    return next_member(r);
}

static tally_status read_member(const tally_shard_reader *r, tally_strbuf *to)
{
    const int64_t size = archive_entry_size(r->entry);

    if (size < 0 || size > MEMBER_BYTES_MAX)
        return TALLY_FAIL(FORMAT, "%s: %s is larger than 1 GiB", r->path,
                          member_name(r));
    to->n = 0;
    if (!tally_strbuf_extend(to, (size_t)size)) return tally_strbuf_status(to);
    return archive_read_data(r->tar, to->at, to->n) == size ? TALLY_OK : tar_error(r);
}

static tally_status read_json_label(tally_shard_reader *r)
{
    json_error_t error;
    const char *key;
    json_t *value;

    TALLY_TRY(read_member(r, &r->text));
    json_auto_t *json = tally_json_parse(r->text.at, r->text.n, &error);

    json_object_foreach(json, key,
                        value) if (is_label(r, key)) return set_json_label(r, value);
    return TALLY_OK;
}

/* Returns false if the sample has a member with that extension already. */
static bool add_extension(tally_shard_reader *r, const char *extension)
{
    const size_t n = strlen(extension) + 1;
    const tally_passage known = tally_strbuf_text(&r->extensions);

    for (size_t at = 0; at < known.n; at += strlen(known.at + at) + 1)
        if (strcmp(known.at + at, extension) == 0) return false;
    tally_strbuf_add(&r->extensions, extension, n);
    r->kinds += XXH3_64bits(extension, n);
    return true;
}

/* Of several images the first counts, but 1.jpg comes before 1.mask.png. */
static tally_status read_sample(tally_shard_reader *r, bool *found)
{
    char key[sizeof r->name];
    bool has_main_image = false;

    for (*found = r->entry != NULL; r->entry; r->members++) {
        const char *name = member_name(r), *base = tally_base_name(name);
        const char *extension = base + strcspn(base, ".") + 1;
        const bool is_plain = !strchr(extension, '.');

        snprintf(key, sizeof key, "%.*s", (int)(extension - 1 - name), name);
        if (r->members && strcmp(key, r->name) != 0) break;
        if (!r->is_legacy && !add_extension(r, extension)) break;
        memcpy(r->name, key, sizeof key);
        if (name[tally_image_stem_length(name)]) {
            if (!r->image.n || (is_plain && !has_main_image))
                TALLY_TRY(read_member(r, &r->bytes));
            r->image = tally_strbuf_text(&r->bytes);
            has_main_image |= is_plain;
        } else if (is_label(r, extension)) {
            TALLY_TRY(read_member(r, &r->text));
            set_label(r, tally_strbuf_text(&r->text));
        } else if (!r->label.n && strcasecmp(extension, "json") == 0) {
            TALLY_TRY(read_json_label(r));
        }
        TALLY_TRY(next_member(r));
    }
    return TALLY_OK;
}

/* Samples with one key can be told apart only if they have the same kinds of members. */
static tally_status next_in_tar(tally_shard_reader *r, bool *found)
{
    const uint64_t previous_kinds = r->kinds;
    char previous[sizeof r->name];

    memcpy(previous, r->name, sizeof previous);
    r->extensions.n = r->kinds = 0;
    TALLY_TRY(read_sample(r, found));
    if (*found && previous_kinds && r->kinds != previous_kinds &&
        strcmp(previous, r->name) == 0)
        return TALLY_FAIL(
            FORMAT,
            "%s has several samples with the key %s, and their members cannot be told apart; give each sample its own key",
            r->path, r->name);
    return tally_strbuf_status(&r->extensions);
}

uint64_t tally_shard_reader_position(const tally_shard_reader *r)
{
    return (uint64_t)archive_filter_bytes(r->tar, -1);
}

/* ---- Parquet and Arrow ---- */

/* By name, by number, or else the only ClassLabel. */
static const tally_arrow_column *find_labels(const tally_shard_reader *r)
{
    const tally_arrow_column *column = r->arrow.column, *named = NULL;
    size_t with_names = 0;
    uint64_t number;

    for (size_t k = 0; k < r->arrow.columns; k++) {
        if (is_label(r, column[k].name)) return &column[k];
        if (column[k].class_names && !with_names++) named = &column[k];
    }
    if (!r->label_name) return with_names == 1 ? named : NULL;
    return tally_text_count(r->label_name, &number) && number - 1 < r->arrow.columns
               ? &column[number - 1]
               : NULL;
}

static tally_status open_columns(tally_shard_reader *r, size_t first, size_t groups)
{
    const tally_row_request request = {.content = TALLY_ROWS_TEXTS,
                                       .partitions = r->partitions};
    tally_arrow_reader *a = &r->arrow;

    a->keeps_binary = true;
    TALLY_TRY(tally_arrow_open(a, r->path, &request));
    for (size_t k = a->columns; k--;)
        if (a->column[k].is_image && a->column[k].type == TALLY_ARROW_BYTES)
            r->images = &a->column[k];
    if (!r->images) return TALLY_FAIL(FORMAT, "%s has no column of images", r->path);
    r->labels = find_labels(r);
    if (r->labels && (r->labels->is_list || r->labels->type == TALLY_ARROW_BYTES))
        return TALLY_FAIL(
            FORMAT, "%s: column %s has several values in a row, expected one label",
            r->path, r->labels->name);
    TALLY_SCOPED bool *wanted = tally_allocate(a->columns, sizeof *wanted);

    if (!wanted) return TALLY_FAIL(MEMORY, "no memory to read %s", r->path);
    wanted[r->images - a->column] = true;
    if (r->labels) wanted[r->labels - a->column] = true;
    return tally_arrow_select(a, first, groups, wanted);
}

static tally_status next_row(tally_shard_reader *r, bool *found)
{
    if (r->row >= r->arrow.rows) {
        TALLY_TRY(tally_arrow_next(&r->arrow));
        r->row = 0;
    }
    *found = r->arrow.rows > 0;
    if (!*found) return TALLY_OK;
    const size_t row = r->row++;

    snprintf(r->name, sizeof r->name, "row %" PRIu64, r->arrow.first_row + row + 1);
    if (!tally_arrow_is_null(r->images, row))
        r->image = tally_arrow_bytes(r->images, row);
    if (!r->labels) return TALLY_OK;
    json_auto_t *value = tally_arrow_json(r->labels, row);

    /* A ClassLabel of -1 has no name, and means no label. */
    return set_json_label(r, r->labels->class_names && json_is_integer(value)
                                 ? json_array_get(r->labels->class_names,
                                                  (size_t)json_integer_value(value))
                                 : value);
}

/* ---- either ---- */

tally_status tally_shard_reader_open(tally_shard_reader *r, const char *path,
                                     size_t first, size_t groups)
{
    archive_read_free(r->tar);
    r->tar = NULL;
    r->images = r->labels = NULL;
    r->path = path;
    r->kinds = 0;
    return tally_file_is_arrow(path) ? open_columns(r, first, groups) : open_tar(r);
}

tally_status tally_shard_reader_next(tally_shard_reader *r, bool *found)
{
    r->image = tally_passage_of("");
    r->members = 0;
    set_label(r, tally_passage_of(""));
    TALLY_TRY(r->tar ? next_in_tar(r, found) : next_row(r, found));
    return tally_strbuf_status(&r->label);
}

void tally_shard_reader_close(tally_shard_reader *r)
{
    archive_read_free(r->tar);
    tally_arrow_close(&r->arrow);
    tally_strbuf_close(&r->label);
    tally_strbuf_close(&r->bytes);
    tally_strbuf_close(&r->text);
    tally_strbuf_close(&r->extensions);
    *r = (tally_shard_reader){0};
}
