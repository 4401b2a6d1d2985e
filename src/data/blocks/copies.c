/* copies.c — compares the hosts' copies of the input, before they divide its units.
 *
 *     the same stamps                 one file system: nothing is read
 *     the same modification times     samples are hashed, so a host still reads little
 *     other times                     all is hashed, or samples of very large input */

#include "base/scalar.h"
#include "data/blocks/group.h"
#include "data/blocks/internal.h"
#include "data/blocks/replay.h"
#include "data/progress.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    READ_BYTES = 32 << 10,
    SAMPLE_BYTES = 4096,
    BYTES_PER_SAMPLE = 1 << 20,
    SAMPLES_MIN = 64,
    SAMPLES_MAX = 4096,
    MB = 1000000
};

static const uint64_t whole_bytes_max = (uint64_t)4 << 30;

/* A pass over the files as if they were one. */
typedef struct scan {
    uint64_t hash, total;
    uint64_t stride, length; /* of the reads */
    uint64_t start, next;    /* the positions of this file and of the next read */
} scan;

typedef bool file_visitor(scan *, const char *path, const struct stat *);

static bool hash_time(scan *c, const char *path, const struct stat *info)
{
    c->hash = XXH3_64bits_withSeed(&info->st_mtim, sizeof info->st_mtim, c->hash);
    c->total += (uint64_t)info->st_size;
    return S_ISREG(info->st_mode) && !tally_file_is_placeholder(path);
}

/* A file that cannot be read adds nothing; building its unit reports it. */
static bool hash_content(scan *c, const char *path, const struct stat *info)
{
    const uint64_t end = c->start + (uint64_t)info->st_size;
    const int file = c->next < end ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    const bool is_whole = c->stride == c->length;
    char bytes[READ_BYTES];

    if (file >= 0 && !is_whole) posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM);
    for (; c->next < end; c->next += c->stride) {
        const ssize_t n =
            file < 0 ? 0 : pread(file, bytes, c->length, (off_t)(c->next - c->start));

        if (n > 0) c->hash = XXH3_64bits_withSeed(bytes, (size_t)n, c->hash);
        tally_progress_report(c->next / MB, c->total / MB, "MB are compared");
    }
    if (file >= 0) close(file);
    if (is_whole) c->next = end;
    c->start = end;
    return true;
}

/* False if this host lacks a file. */
static bool scan_files(const tally_block_store *s, file_visitor *visit, scan *c)
{
    char path[TALLY_PATH_MOST], previous[TALLY_PATH_MOST] = "";
    struct stat info;

    c->hash = 0;
    for (size_t unit = 0; unit < s->input.count; unit++)
        for (size_t i = 0; tally_store_unit_file(s, unit, i, path); i++) {
            if (strcmp(path, previous) == 0) continue;
            if (stat(path, &info) != 0 || !visit(c, path, &info)) return false;
            memcpy(previous, path, strlen(path) + 1);
            tally_progress_advance();
        }
    return true;
}

static void choose_reads(scan *c, bool times_differ)
{
    const uint64_t samples =
        tally_min(tally_max(c->total / BYTES_PER_SAMPLE, SAMPLES_MIN), SAMPLES_MAX);

    c->length = SAMPLE_BYTES;
    c->stride = c->total / samples;
    if (c->stride <= SAMPLE_BYTES || (times_differ && c->total <= whole_bytes_max))
        c->stride = c->length = READ_BYTES;
}

/* own: NULL on a rank that has no hash to compare. */
static tally_status compare(const char *what, uint64_t topic, const uint64_t *own,
                            bool *differ)
{
    TALLY_SCOPED_GATHERED all = {0};
    const char *first = NULL;
    char name[64];

    snprintf(name, sizeof name, "%s %" PRIx64, what, topic);
    TALLY_TRY(tally_group_gather(
        name, (tally_passage){own ? (const char *)own : "", own ? sizeof *own : 0},
        &all));
    *differ = false;
    for (int r = 0; r < tally_group_get()->size; r++) {
        if (!all.of[r].n) continue;
        if (!first) first = all.of[r].at;
        if (memcmp(first, all.of[r].at, sizeof *own) != 0) *differ = true;
    }
    return TALLY_OK;
}

tally_status store_compare_copies(const tally_block_store *s, uint64_t topic,
                                  bool *differ)
{
    scan c = {0};
    int place;

    TALLY_TRY(compare("stamps", topic, &s->key[s->input.count], differ));
    if (!*differ) return TALLY_OK;
    tally_group_host_ranks(&place);
    bool reads = place == 0 && scan_files(s, hash_time, &c);

    TALLY_TRY(compare("times", topic, reads ? &c.hash : NULL, differ));
    choose_reads(&c, *differ);
    reads = reads && scan_files(s, hash_content, &c);
    return compare("content", topic, reads ? &c.hash : NULL, differ);
}
