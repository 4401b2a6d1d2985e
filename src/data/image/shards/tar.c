/* tar.c — reads the samples of a WebDataset tar file, through libarchive.
 *
 * Consecutive members whose names agree up to the first dot are a sample, as
 * WebDataset defines it: 0001.jpg with 0001.cls, or with 0001.json that has a key "label".
 * An extension that occurs again starts another sample. */

#include "data/image/shards/tar.h"

#include "data/image/folder/names.h"
#include "data/image/shards/label.h"
#include "data/json.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdio.h>
#include <strings.h>
#include <xxhash.h>

enum { READ_BYTES = 256 << 10, MEMBER_BYTES_MAX = 1 << 30 };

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

tally_status tally_shard_tar_open(tally_shard_reader *r)
{
    r->tar = new_archive();
    if (!r->tar) return TALLY_FAIL(MEMORY, "no memory to read %s", r->path);
    archive_read_set_format_option(r->tar, "tar", "read_concatenated_archives", "1");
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

    json_object_foreach(
        json, key,
        value) if (tally_shard_is_label(r,
                                        key)) return tally_shard_set_json_label(r,
                                                                                value);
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
        if (!r->merges_keys && !add_extension(r, extension)) break;
        memcpy(r->name, key, sizeof key);
        if (name[tally_image_stem_length(name)]) {
            if (!r->image.n || (is_plain && !has_main_image))
                TALLY_TRY(read_member(r, &r->bytes));
            r->image = tally_strbuf_text(&r->bytes);
            has_main_image |= is_plain;
        } else if (tally_shard_is_label(r, extension)) {
            TALLY_TRY(read_member(r, &r->text));
            tally_shard_set_label(r, tally_strbuf_text(&r->text));
        } else if (!r->label.n && strcasecmp(extension, "json") == 0) {
            TALLY_TRY(read_json_label(r));
        }
        TALLY_TRY(next_member(r));
    }
    return TALLY_OK;
}

/* Samples with one key can be told apart only if they have the same kinds of members. */
tally_status tally_shard_tar_next(tally_shard_reader *r, bool *found)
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

void tally_shard_tar_close(tally_shard_reader *r)
{
    archive_read_free(r->tar);
    r->tar = NULL;
}
