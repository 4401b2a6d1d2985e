/* digest.c — hashes the content of files at a bounded cost. */

#include "data/files/digest.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/progress.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

enum { PIECE_BYTES = 256 << 10, MB = 1000000 };

static const uint64_t scan_bytes_max = (uint64_t)4 << 30;

uint64_t tally_file_digest(const char *path, uint64_t size, uint64_t max_bytes)
{
    const uint64_t bytes = tally_min(size, max_bytes);
    const uint64_t pieces = tally_max(tally_divide_up(bytes, PIECE_BYTES), 2);
    const uint64_t length = tally_divide_up(bytes, pieces);
    TALLY_SCOPED char *piece = length ? tally_allocate(length, 1) : NULL;
    const int file = piece ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
    uint64_t hash = XXH3_64bits(&size, sizeof size);

    if (file < 0) return hash;
    if (bytes < size) posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM);
    const uint64_t stride = tally_divide_up(size - length, pieces - 1);

    for (uint64_t i = 0; i < pieces; i++) {
        const ssize_t n =
            pread(file, piece, length, (off_t)tally_min(i * stride, size - length));

        if (n > 0) hash = XXH3_64bits_withSeed(piece, (size_t)n, hash);
        tally_progress_advance();
    }
    close(file);
    return hash;
}

/* Small files of a large copy pass their share on until it is worth a read. */
uint64_t tally_copy_scan_next(tally_copy_scan *c, const char *path, uint64_t size)
{
    uint64_t bytes = size;

    if (c->total > scan_bytes_max) {
        c->allowance += (double)size * ((double)scan_bytes_max / (double)c->total);
        bytes = tally_min(size, (uint64_t)c->allowance);
        if (bytes < tally_min(size, PIECE_BYTES)) bytes = 0;
        c->allowance -= (double)bytes;
    }
    tally_progress_report(c->done / MB, c->total / MB, "MB are compared");
    c->done += size;
    return tally_file_digest(path, size, bytes);
}
