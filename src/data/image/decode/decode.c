/* decode.c — decodes an image file to pixels of a fixed format.
 *
 * The signature identifies the file type, since a PNG may well be named .jpg.  For any
 * other file, such as a video, only the signature is read. */

#include "data/image/decode/decode.h"

#include "data/image/decode/formats.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FIRST = 8, END_MARK = 2 };

static const uint64_t bytes_most = 1 << 30;

static const uint8_t png[FIRST] = {0x89, 'P', 'N', 'G', '\r', '\n', 0x1a, '\n'},
                     jpeg[] = {0xff, 0xd8, 0xff}, jpeg_end[END_MARK] = {0xff, 0xd9};

/* Reads up to n bytes; *got is less at the end of the file. */
static tally_status read_some(int file, const char *path, uint8_t *to, size_t n,
                              size_t *got)
{
    *got = 0;
    while (*got < n) {
        ssize_t done = read(file, to + *got, n - *got);

        if (done < 0 && errno == EINTR) continue;
        if (done < 0)
            return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno));
        if (done == 0) break;
        *got += (size_t)done;
    }
    return TALLY_OK;
}

static tally_status reserve(tally_image_decoder *r, size_t n)
{
    if (n <= r->capacity) return TALLY_OK;
    uint8_t *grown = realloc(r->bytes, n);
    if (!grown) return TALLY_FAIL(MEMORY, "no memory for an image of %zu bytes", n);
    r->bytes = grown;
    r->capacity = n;
    return TALLY_OK;
}

static bool has_signature(const uint8_t first[FIRST])
{
    return memcmp(first, png, sizeof png) == 0 || memcmp(first, jpeg, sizeof jpeg) == 0;
}

/* Reads the whole file, *n bytes, unless its signature is neither PNG nor JPEG. */
static tally_status read_file(tally_image_decoder *r, int file, const char *path,
                              size_t *n, bool *unsupported)
{
    struct stat info;
    size_t rest;

    TALLY_TRY(reserve(r, FIRST));
    TALLY_TRY(read_some(file, path, r->bytes, FIRST, n));
    *unsupported = *n < FIRST || !has_signature(r->bytes);
    if (*unsupported) return TALLY_FAIL(FORMAT, "neither PNG nor JPEG");
    if (fstat(file, &info) != 0)
        return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno));
    if ((uint64_t)info.st_size > bytes_most)
        return TALLY_FAIL(FORMAT, "larger than %d MB", (int)(bytes_most >> 20));
    size_t size = (size_t)info.st_size > FIRST ? (size_t)info.st_size : FIRST;
    TALLY_TRY(reserve(r, size + END_MARK));
    TALLY_TRY(read_some(file, path, r->bytes + FIRST, size - FIRST, &rest));
    *n += rest;
    return TALLY_OK;
}

tally_status tally_image_decode(tally_image_decoder *r, const char *path,
                                uint8_t *pixels, bool *unsupported)
{
    /* Non-blocking, so that opening a FIFO does not hang. */
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    size_t n = 0;

    *unsupported = false;
    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    tally_status status = read_file(r, file, path, &n, unsupported);
    close(file);
    TALLY_TRY(status);
    if (r->bytes[0] == png[0]) {
        TALLY_TRY(tally_png_read(r->bytes, n, &r->to));
    } else {
        memcpy(r->bytes + n, jpeg_end, END_MARK);
        TALLY_TRY(tally_jpeg_read(r->bytes, n + END_MARK, &r->to));
    }
    tally_resample_end(&r->to, pixels);
    return TALLY_OK;
}

bool tally_image_is_file(const char *path)
{
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t first[FIRST];
    size_t n = 0;

    if (file < 0) return false;
    bool good = read_some(file, path, first, FIRST, &n) == TALLY_OK && n == FIRST &&
                has_signature(first);
    close(file);
    tally_error_clear();
    return good;
}

void tally_image_decoder_close(tally_image_decoder *r)
{
    tally_resample_close(&r->to);
    free(r->bytes);
    r->bytes = NULL;
    r->capacity = 0;
}
