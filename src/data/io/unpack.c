/* unpack.c — the contents of a compressed file or of an archive, through libarchive.
 *
 *     xz, lzma, bzip2, zstd, lz4, compress      the bytes
 *     zip, 7z, tar (compressed or not)          the one file in it
 *
 * Folders and the hidden files that macOS adds do not count.  An archive is listed before
 * it is read, so that one with several files is refused at once.  Nothing is written to
 * disk. */

#include "data/io/unpack.h"

#include "data/io/file_type.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { BLOCK = 1 << 16, LISTED_MOST = 1000 };

static tally_status fail(const tally_unpacker *u)
{
    const char *why = archive_error_string(u->archive);

    return TALLY_FAIL(FORMAT, "%s is damaged or cannot be unpacked: %s", u->name,
                      why ? why : "invalid data");
}

static tally_status rewind_archive(tally_unpacker *u, int file)
{
    archive_read_free(u->archive);
    struct archive *a = u->archive = archive_read_new();

    if (!a) return TALLY_FAIL(MEMORY, "%s: no memory to unpack it", u->name);
    archive_read_support_filter_gzip(a);
    archive_read_support_filter_xz(a);
    archive_read_support_filter_lzma(a);
    archive_read_support_filter_bzip2(a);
    archive_read_support_filter_zstd(a);
    archive_read_support_filter_lz4(a);
    archive_read_support_filter_compress(a);
    archive_read_support_format_zip_seekable(a);
    archive_read_support_format_7zip(a);
    archive_read_support_format_tar(a);
    archive_read_support_format_raw(a);
    lseek(file, 0, SEEK_SET);
    return archive_read_open_fd(a, file, BLOCK) == ARCHIVE_OK ? TALLY_OK : fail(u);
}

static bool is_hidden(const char *path)
{
    const char *slash = strrchr(path, '/');

    return *(slash ? slash + 1 : path) == '.';
}

/* *entry <- the next file, or NULL at the end; *path <- its name. */
static tally_status next_file(const tally_unpacker *u, struct archive_entry **entry,
                              const char **path)
{
    int code;

    /* A warning is about a name that the locale cannot represent. */
    while ((code = archive_read_next_header(u->archive, entry)) == ARCHIVE_OK ||
           code == ARCHIVE_WARN) {
        *path = archive_entry_pathname(*entry);
        if (!*path) *path = archive_entry_pathname_utf8(*entry);
        if (!*path) *path = "?";
        if (archive_entry_filetype(*entry) == AE_IFREG && !is_hidden(*path))
            return TALLY_OK;
    }
    *entry = NULL;
    return code == ARCHIVE_EOF ? TALLY_OK : fail(u);
}

/* Counts the files from `entry` on.  Only a zip archive lists them without unpacking. */
static tally_status check_files(tally_unpacker *u, struct archive_entry *entry,
                                const char *path, uint64_t bytes)
{
    bool is_zip =
        (archive_format(u->archive) & ARCHIVE_FORMAT_BASE_MASK) == ARCHIVE_FORMAT_ZIP;
    char second[sizeof u->member] = "";

    snprintf(u->member, sizeof u->member, "%s", path);
    TALLY_TRY(tally_unpack_check(u->name, bytes, (uint64_t)archive_entry_size(entry)));
    for (size_t i = 0; entry && i < LISTED_MOST; i++) {
        tally_file_type type = tally_file_type_of_member(path);

        if (is_zip && type.kind != TALLY_FILE_PACKED)
            return tally_file_type_refuse(type, u->name,
                                          "a table in CSV or plain text");
        if (i == 1) snprintf(second, sizeof second, "%s", path);
        if (i == 1 && !is_zip) break;
        TALLY_TRY(next_file(u, &entry, &path));
    }
    if (!*second) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s is an archive with several files, such as %.80s and %.80s; "
                      "unpack it, and name a file or a folder of images",
                      u->name, u->member, second);
}

tally_status tally_unpacker_open(tally_unpacker *u, int file, const char *name)
{
    uint64_t bytes = (uint64_t)lseek(file, 0, SEEK_END);
    struct archive_entry *entry;
    const char *path;

    *u = (tally_unpacker){.name = name};
    TALLY_TRY(rewind_archive(u, file));
    TALLY_TRY(next_file(u, &entry, &path));
    if (!entry) return TALLY_FAIL(FORMAT, "%s is an archive without files", name);
    if (archive_format(u->archive) == ARCHIVE_FORMAT_RAW)
        return archive_filter_count(u->archive) > 1 ? TALLY_OK : fail(u);
    TALLY_TRY(check_files(u, entry, path, bytes));
    TALLY_TRY(rewind_archive(u, file));
    return next_file(u, &entry, &path);
}

tally_status tally_unpacker_read(tally_unpacker *u, uint8_t *to, size_t most,
                                 size_t *got)
{
    la_ssize_t n = 1;

    for (*got = 0; *got < most && n > 0; *got += (size_t)n) {
        n = archive_read_data(u->archive, to + *got, most - *got);
        if (n < 0) return fail(u);
    }
    u->unpacked += *got;
    return tally_unpack_check(u->name, (uint64_t)archive_filter_bytes(u->archive, -1),
                              u->unpacked);
}

void tally_unpacker_close(tally_unpacker *u)
{
    archive_read_free(u->archive);
    *u = (tally_unpacker){0};
}
