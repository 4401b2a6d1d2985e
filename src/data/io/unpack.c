/* unpack.c — the contents of a compressed file or of an archive, through libarchive.
 *
 *     xz, lzma, bzip2, zstd, lz4, compress      the bytes
 *     zip, 7z, tar (compressed or not)          the one file in it
 *
 * Folders and the hidden files that macOS adds do not count.  An archive is listed before
 * it is read, so that one with several files or a wrong checksum is refused at once.
 * Nothing is written to disk. */

#include "data/io/unpack.h"

#include "data/io/file_type.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LISTED_MOST = 1000 };

static int add_formats(struct archive *a)
{
    archive_read_support_format_zip_seekable(a);
    archive_read_support_format_7zip(a);
    archive_read_support_format_tar(a);
    return archive_read_support_format_raw(a);
}

/* *entry <- the next file, or NULL at the end; *path <- its name. */
static tally_status next_file(const tally_unpacker *u, struct archive_entry **entry,
                              const char **path)
{
    for (;;) {
        TALLY_TRY(tally_archive_next(&u->archive, entry));
        if (!*entry) return tally_archive_finish(&u->archive);
        *path = tally_archive_member_name(*entry);
        if (archive_entry_filetype(*entry) == AE_IFREG && *basename(*path) != '.')
            return TALLY_OK;
    }
}

/* Counts the files from `entry` on.  Only a zip archive lists them without unpacking. */
static tally_status check_files(tally_unpacker *u, struct archive_entry *entry,
                                const char *path, uint64_t bytes)
{
    bool is_zip = (archive_format(u->archive.members) & ARCHIVE_FORMAT_BASE_MASK) ==
                  ARCHIVE_FORMAT_ZIP;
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
    const char *path = "";

    *u = (tally_unpacker){.name = name};
    TALLY_TRY(tally_archive_open(&u->archive, file, name, add_formats));
    TALLY_TRY(next_file(u, &entry, &path));
    if (!entry) return TALLY_FAIL(FORMAT, "%s is an archive without files", name);
    if (archive_format(u->archive.members) == ARCHIVE_FORMAT_RAW)
        return u->archive.is_compressed ? TALLY_OK : tally_archive_fail(&u->archive);
    TALLY_TRY(check_files(u, entry, path, bytes));
    TALLY_TRY(tally_archive_open(&u->archive, file, name, add_formats));
    return next_file(u, &entry, &path);
}

tally_status tally_unpacker_read(tally_unpacker *u, uint8_t *to, size_t most,
                                 size_t *got)
{
    la_ssize_t n = 1;

    for (*got = 0; *got < most && n > 0; *got += (size_t)n) {
        n = archive_read_data(u->archive.members, to + *got, most - *got);
        if (n < 0) return tally_archive_fail(&u->archive);
    }
    u->unpacked += *got;
    return tally_unpack_check(u->name, tally_archive_position(&u->archive),
                              u->unpacked);
}
