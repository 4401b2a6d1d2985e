/* tar.c — reads the samples of a WebDataset tar file, through libarchive.
 *
 * Consecutive members whose names agree up to the first dot are a sample, as
 * WebDataset defines it: 0001.jpg with 0001.cls, or with 0001.json that has a key "label".
 * An extension that occurs again starts another sample. */

#include "data/image/folder/names.h"
#include "data/image/shards/label.h"
#include "data/image/shards/reader.h"
#include "data/json.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>
#include <xxhash.h>

enum { MEMBER_BYTES_MAX = 1 << 30 };

static int add_concatenated_tar(struct archive *a)
{
    archive_read_support_format_tar(a);
    return archive_read_set_format_option(a, "tar", "read_concatenated_archives", "1");
}

/* A header has just failed.  As tar does, accepts that behind the end of the file's first archive,
 * if no other member lies there. */
static tally_status check_trailing_bytes(const tally_shard_reader *r)
{
    __attribute__((cleanup(tally_archive_close))) tally_archive first = {0};
    struct archive_entry *entry;

    TALLY_TRY(tally_archive_finish(&r->tar));
    TALLY_TRY(
        tally_archive_open(&first, r->file, r->path, archive_read_support_format_tar));
    do
        TALLY_TRY(tally_archive_next(&first, &entry));
    while (entry);
    if (archive_file_count(first.members) + 1 != archive_file_count(r->tar.members))
        return tally_archive_fail(&r->tar);
    tally_error_clear();
    return TALLY_OK;
}

static tally_status next_member(tally_shard_reader *r)
{
    for (;;) {
        if (tally_archive_next(&r->tar, &r->entry)) return check_trailing_bytes(r);
        if (!r->entry) return tally_archive_finish(&r->tar);
        const char *base = basename(tally_archive_member_name(r->entry));

        if (archive_entry_filetype(r->entry) != AE_IFDIR && *base != '.' &&
            strchr(base, '.'))
            return TALLY_OK;
    }
}

tally_status tally_shard_tar_open(tally_shard_reader *r)
{
    r->file = open(r->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (r->file < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", r->path, strerror(errno));
    r->is_tar = true;
    TALLY_TRY(tally_archive_open(&r->tar, r->file, r->path, add_concatenated_tar));
    return next_member(r);
}

static tally_status read_member(const tally_shard_reader *r, tally_strbuf *to)
{
    const int64_t size = archive_entry_size(r->entry);

    if (size < 0 || size > MEMBER_BYTES_MAX)
        return TALLY_FAIL(FORMAT, "%s: %s is larger than 1 GiB", r->path,
                          tally_archive_member_name(r->entry));
    to->n = 0;
    if (!tally_strbuf_extend(to, (size_t)size)) return tally_strbuf_status(to);
    return archive_read_data(r->tar.members, to->at, to->n) == size
               ? TALLY_OK
               : tally_archive_fail(&r->tar);
}

static tally_status read_json_label(tally_shard_reader *r)
{
    json_error_t error;
    const char *key;
    json_t *value;

    TALLY_TRY(read_member(r, &r->text));
    json_auto_t *json = tally_json_parse(r->text.at, r->text.n, &error);

    json_object_foreach(json, key, value)
    {
        if (tally_shard_is_label(r, key)) return tally_shard_set_json_label(r, value);
    }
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
        const char *name = tally_archive_member_name(r->entry), *base = basename(name);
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

void tally_shard_tar_close(tally_shard_reader *r)
{
    tally_archive_close(&r->tar);
    if (r->is_tar) close(r->file);
    r->is_tar = false;
}
