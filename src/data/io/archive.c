/* archive.c — the members of an archive or a compressed file, with every checksum verified.
 *
 *     file -> [gzip.c, or libarchive's other filters] -> libarchive's formats
 *
 * Decompression is a stage of its own for two reasons: libarchive does not verify gzip's CRC-32,
 * and it stops at the end of a tar archive, before the checksum of any compression.
 *
 * Its filters of bzip2, LZ4 and LZMA may also end before the file does, without an error.  What
 * they leave must be another stream, or the zeros with which tar fills its last block. */

#include "data/io/archive.h"

#include "tally/layout.h"

#include "data/io/file_type.h"
#include "data/io/gzip.h"
#include "data/io/unpack.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BLOCK = 1 << 17 };

typedef struct archive_input {
    const char *name;
    int file;
    tally_gzip *gzip;
    struct archive *filters;
    uint64_t start; /* the byte of the file at which the filters began */
    uint64_t read_bytes, unpacked_bytes;
    bool ended;          /* the filters have read the whole file */
    tally_status status; /* of the decompression; it has the message */
    uint8_t packed[BLOCK], unpacked[BLOCK];
} input;

static tally_status fail(const input *in, struct archive *reader)
{
    const char *why = archive_error_string(reader);

    return TALLY_FAIL(FORMAT, "%s is damaged or cannot be unpacked: %s", in->name,
                      why ? why : "invalid data");
}

static tally_status read_packed(void *context, const uint8_t **bytes, size_t *count)
{
    input *in = context;
    const ssize_t n = pread(in->file, in->packed, BLOCK, (off_t)in->read_bytes);

    if (n < 0) return TALLY_FAIL(FILE, "cannot read %s: %s", in->name, strerror(errno));
    in->read_bytes += *count = (size_t)n;
    *bytes = in->packed;
    return TALLY_OK;
}

/* *is_compressed <- whether a stream begins at in->start. */
static tally_status open_filters(input *in, bool *is_compressed)
{
    struct archive_entry *entry;

    archive_read_free(in->filters);
    in->filters = archive_read_new();
    if (!in->filters) return TALLY_FAIL(MEMORY, "%s: no memory to unpack it", in->name);
    archive_read_support_filter_xz(in->filters);
    archive_read_support_filter_lzma(in->filters);
    archive_read_support_filter_bzip2(in->filters);
    archive_read_support_filter_zstd(in->filters);
    archive_read_support_filter_lz4(in->filters);
    archive_read_support_filter_compress(in->filters);
    archive_read_support_format_raw(in->filters);
    archive_read_support_format_empty(in->filters);
    lseek(in->file, (off_t)in->start, SEEK_SET);
    if (archive_read_open_fd(in->filters, in->file, BLOCK) != ARCHIVE_OK)
        return fail(in, in->filters);
    const int code = archive_read_next_header(in->filters, &entry);

    if (code != ARCHIVE_OK && code != ARCHIVE_EOF) return fail(in, in->filters);
    *is_compressed = archive_filter_count(in->filters) > 1;
    return TALLY_OK;
}

/* The filters have ended.  Opens them on the rest of the file, or sets in->ended. */
static tally_status next_stream(input *in)
{
    const uint8_t *rest = NULL;
    size_t count = 0, zeros = 0;
    bool is_compressed = false;

    in->start = in->read_bytes;
    do {
        TALLY_TRY(read_packed(in, &rest, &count));
        for (zeros = 0; zeros < count && rest[zeros] == 0;)
            zeros++;
    } while (count && zeros == count);
    in->ended = count == 0;
    if (in->ended) return TALLY_OK;
    TALLY_TRY(open_filters(in, &is_compressed));
    if (is_compressed) return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s is damaged: its compressed data ends near byte %llu, before "
                      "the file does",
                      in->name, (unsigned long long)in->start);
}

static tally_status decompress(input *in, size_t *count)
{
    if (in->gzip) return tally_gzip_read(in->gzip, in->unpacked, BLOCK, count);
    for (*count = 0; *count == 0 && !in->ended;) {
        const la_ssize_t n = archive_format(in->filters) == ARCHIVE_FORMAT_EMPTY
                                 ? 0
                                 : archive_read_data(in->filters, in->unpacked, BLOCK);

        if (n < 0) return fail(in, in->filters);
        in->unpacked_bytes += *count = (size_t)n;
        in->read_bytes = in->start + (uint64_t)archive_filter_bytes(in->filters, -1);
        if (n == 0) TALLY_TRY(next_stream(in));
    }
    return tally_unpack_check(in->name, in->read_bytes, in->unpacked_bytes);
}

static la_ssize_t read_unpacked(struct archive *members, void *context,
                                const void **bytes)
{
    input *in = context;
    size_t count = 0;

    (void)members;
    *bytes = in->unpacked;
    if (!in->status) in->status = decompress(in, &count);
    return in->status ? ARCHIVE_FATAL : (la_ssize_t)count;
}

static tally_status open_decompression(input *in, bool *is_compressed)
{
    const uint8_t *first = NULL;
    size_t count = 0;

    TALLY_TRY(read_packed(in, &first, &count));
    *is_compressed = tally_file_type_of(first, count).kind == TALLY_FILE_GZIP;
    if (*is_compressed)
        return tally_gzip_open(&in->gzip, in->name, first, count, read_packed, in);
    TALLY_TRY(open_filters(in, is_compressed));
    if (!*is_compressed) lseek(in->file, 0, SEEK_SET);
    return TALLY_OK;
}

tally_status tally_archive_open(tally_archive *a, int file, const char *name,
                                int (*add_formats)(struct archive *))
{
    tally_archive_close(a);
    a->members = archive_read_new();
    input *in = a->input = tally_allocate(1, sizeof *in);

    if (!in || !a->members)
        return TALLY_FAIL(MEMORY, "%s: no memory to unpack it", name);
    in->name = name;
    in->file = file;
    TALLY_TRY(open_decompression(in, &a->is_compressed));
    add_formats(a->members);
    const int code = a->is_compressed
                         ? archive_read_open(a->members, in, NULL, read_unpacked, NULL)
                         : archive_read_open_fd(a->members, file, BLOCK);

    return code == ARCHIVE_OK ? TALLY_OK : tally_archive_fail(a);
}

tally_status tally_archive_next(const tally_archive *a, struct archive_entry **entry)
{
    const int code = archive_read_next_header(a->members, entry);

    /* A warning is about a name that the locale cannot represent. */
    if (code == ARCHIVE_OK || code == ARCHIVE_WARN) return TALLY_OK;
    *entry = NULL;
    return code == ARCHIVE_EOF ? TALLY_OK : tally_archive_fail(a);
}

const char *tally_archive_member_name(struct archive_entry *entry)
{
    const char *name = archive_entry_pathname(entry);

    if (!name) name = archive_entry_pathname_utf8(entry);
    return name ? name : "";
}

tally_status tally_archive_fail(const tally_archive *a)
{
    return a->input->status ? a->input->status : fail(a->input, a->members);
}

tally_status tally_archive_finish(const tally_archive *a)
{
    const void *bytes;

    while (a->is_compressed && read_unpacked(a->members, a->input, &bytes) > 0)
        continue;
    return a->input->status;
}

uint64_t tally_archive_position(const tally_archive *a)
{
    return a->is_compressed ? a->input->read_bytes
                            : (uint64_t)archive_filter_bytes(a->members, -1);
}

void tally_archive_close(tally_archive *a)
{
    archive_read_free(a->members);
    if (a->input) {
        tally_gzip_close(a->input->gzip);
        archive_read_free(a->input->filters);
    }
    free(a->input);
    *a = (tally_archive){0};
}
