/* cache.c — the images of a folder, decoded once and memory-mapped from disk.
 *
 *     FOLDER/KEY.pictures: pixels of each file | their stats | error messages | trailer
 *     trailer: "tally pictures 1" | key | files | message bytes | XXH3-64 of the rest
 *
 * A block holds about 256 files that are consecutive by name, or fewer large ones.  The
 * hash of a name decides where a block ends (content-defined chunking), and KEY hashes
 * names, sizes and times, so a new image invalidates only a block or two.
 *
 * Each process visits the blocks in its own random order, maps those that exist and
 * creates the others.  Ranks and runs that share the cache folder thus divide the work
 * without communicating.  If two create the same block, the later one notices, or
 * replaces it by an identical file.  A block is renamed into place when it is complete,
 * so nobody waits and a killed process leaves no partial block. */

#include "data/image/cache.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/strbuf.h"
#include "data/image/cache_folder.h"
#include "data/image/decode/decode.h"
#include "data/io/private.h"
#include "data/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    BLOCK = 256, /* files on average */
    BLOCK_MOST = 4 * BLOCK,
    KILOBYTES_MOST = 16 << 10, /* a few photographs: about 0.2 s of decoding */
    POLL_EVERY = 16
};

typedef struct trailer {
    char magic[16];
    uint64_t key, count, text, checksum;
} trailer;

static const char magic[16] = "tally pictures 1"; /* without a NUL */

tally_image_stats tally_image_measure(const uint8_t *pixels, size_t n)
{
    tally_image_stats f = {.hash = XXH3_64bits(pixels, n)};

    for (size_t i = 0; i < n; i++) {
        f.sum += pixels[i];
        f.squares += (uint64_t)pixels[i] * pixels[i];
    }
    return f;
}

static tally_image_stats measure_deep(const uint16_t *pixels, size_t n)
{
    tally_image_stats f = {.hash = XXH3_64bits(pixels, n * sizeof *pixels)};

    for (size_t i = 0; i < n; i++) {
        f.sum += pixels[i];
        f.squares += (uint64_t)pixels[i] * pixels[i];
    }
    return f;
}

/* ---- blocks ---- */

static uint64_t hash_format(const tally_image_format *format)
{
    enum {
        DECODER_VERSION = 3
    }; /* increase when the same file decodes to other pixels or stats */

    /* Users who share a folder cannot read each other's blocks. */
    const uint64_t fields[] = {DECODER_VERSION,  geteuid(),        format->deep,
                               format->shape[0], format->shape[1], format->shape[2],
                               format->stretch};

    const tally_resizing *r = &format->resizing;
    const double resizing[] = {r->interpolation, r->crop, r->crop_offset};
    const uint64_t hash = XXH3_64bits(fields, sizeof fields);

    return r->interpolation ? XXH3_64bits_withSeed(resizing, sizeof resizing, hash)
                            : hash;
}

/* Splits the list into blocks; every process gets the same result. */
static tally_status split_into_blocks(tally_image_cache *c, const tally_image_list *l)
{
    size_t capacity = 0, first = 0, kilobytes = 0;
    uint64_t key = hash_format(&c->format);

    for (size_t i = 0; i < l->count; i++) {
        const char *name = tally_image_list_name(l, i);
        uint64_t hash = XXH3_64bits(name, strlen(name));

        key = XXH3_64bits_withSeed(&l->file[i].stamp, sizeof l->file[i].stamp,
                                   key ^ hash);
        kilobytes += l->file[i].kilobytes;
        if (hash % BLOCK && i + 1 - first < BLOCK_MOST && kilobytes < KILOBYTES_MOST &&
            i + 1 < l->count)
            continue;
        TALLY_TRY(
            tally_array_reserve(&c->block, &capacity, c->count + 1, sizeof *c->block));
        c->block[c->count++] =
            (tally_image_block){.first = first, .count = i + 1 - first, .key = key};
        first = i + 1;
        kilobytes = 0;
        key = hash_format(&c->format);
    }
    return TALLY_OK;
}

static tally_status block_path(const tally_image_cache *c, const tally_image_block *b,
                               char *path)
{
    return tally_path(path, "%s/%016llx.pictures", c->folder,
                      (unsigned long long)b->key);
}

/* Offset of the stats: the size of the pixels, rounded up to 8 bytes. */
static size_t stats_offset(const tally_image_cache *c, const tally_image_block *b)
{
    return (b->count * tally_image_bytes(&c->format) + 7) / 8 * 8;
}

/* ---- reading ---- */

/* Whether the mapping holds this block, complete and with a valid checksum. */
static bool is_valid(const tally_image_cache *c, tally_image_block *b)
{
    const size_t pixels = stats_offset(c, b), stats = b->count * sizeof *b->stats;
    trailer end;

    if (b->bytes < pixels + stats + sizeof end) return false;
    const size_t inside = b->bytes - sizeof end;
    memcpy(&end, b->at + inside, sizeof end);
    if (memcmp(end.magic, magic, sizeof magic) != 0 || end.key != b->key ||
        end.count != b->count || end.text != inside - pixels - stats ||
        end.checksum != XXH3_64bits(b->at, inside))
        return false;
    b->stats = (const void *)(b->at + pixels);
    b->text = (const char *)b->at + pixels + stats;
    return true;
}

static void unmap(tally_image_block *b)
{
    if (b->at) munmap(b->at, b->bytes);
    b->at = NULL;
}

/* *found: false if the file is missing or was corrupt.  After the checksum the pages
 * stay in the page cache, but not in the resident set of this process. */
static tally_status map_block(const tally_image_cache *c, tally_image_block *b,
                              const char *path, bool *found)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat stats = {0};

    *found = false;
    if (file < 0 && errno == ENOENT) return TALLY_OK;
    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (fstat(file, &stats) == 0 && stats.st_size > 0) {
        b->bytes = (size_t)stats.st_size;
        b->at = mmap(NULL, b->bytes, PROT_READ, MAP_SHARED, file, 0);
        if (b->at == MAP_FAILED) b->at = NULL;
    }
    int why = errno;
    tally_cache_folder_touch(file, &stats);
    close(file);
    if (!b->at && stats.st_size > 0)
        return TALLY_FAIL(FILE, "cannot map %s: %s", path, strerror(why));
    *found = b->at && is_valid(c, b);
    if (*found) madvise(b->at, b->bytes, MADV_DONTNEED);
    if (*found) return TALLY_OK;
    unmap(b);
    if (tally_private_is_forbidden()) return TALLY_OK;
    return unlink(path) == 0 || errno == ENOENT
               ? TALLY_OK
               : TALLY_FAIL(FILE, "%s is damaged, and cannot be removed: %s", path,
                            strerror(errno));
}

/* ---- writing ---- */

/* A block that is being written. */
typedef struct writer {
    const tally_image_block *block;
    const tally_image_list *list;
    tally_image_decoder *decoder;
    const char *path;
    bool superseded; /* another process has finished the block */
    FILE *file;
    XXH3_state_t *hash;
    tally_image_stats *stats; /* owned, as are the next two */
    uint8_t *pixels;          /* of the current image */
    tally_strbuf text;
} writer;

static bool put(const writer *w, const void *bytes, size_t n)
{
    return XXH3_64bits_update(w->hash, bytes, n) == XXH_OK &&
           fwrite(bytes, 1, n, w->file) == n;
}

/* Records why an image is skipped, for the summary. */
static tally_status record_failure(writer *w, tally_image_stats *f, bool unsupported)
{
    const char *why = tally_error_sentence();

    f->state = unsupported ? TALLY_IMAGE_UNSUPPORTED : TALLY_IMAGE_DAMAGED;
    if (unsupported) return TALLY_OK;
    f->why = (uint32_t)w->text.n;
    tally_strbuf_add(&w->text, why, strlen(why) + 1);
    return tally_strbuf_status(&w->text);
}

static tally_status decode(writer *w, const char *path, tally_image_stats *f)
{
    tally_image_decoder *r = w->decoder;
    const size_t n = tally_image_bytes(&r->to.format);
    bool unsupported;
    tally_status status = tally_image_decode(r, path, w->pixels, &unsupported);

    if (status && status != TALLY_FORMAT) return status;
    if (status) memset(w->pixels, 0, n);
    *f = r->to.format.deep ? measure_deep((const void *)w->pixels, n / sizeof(uint16_t))
                           : tally_image_measure(w->pixels, n);
    f->original = status ? 0 : r->to.hash;
    f->has_16_bits = !status && r->to.has_16_bits;
    f->is_png_or_jpeg = r->kind == TALLY_FILE_PNG || r->kind == TALLY_FILE_JPEG;
    status = status ? record_failure(w, f, unsupported) : TALLY_OK;
    if (!status) tally_error_clear();
    return status;
}

static tally_status write_error(const char *path)
{
    return TALLY_FAIL(FILE,
                      "cannot write %s: %s; --data.cache DIR stores decoded images "
                      "elsewhere",
                      path, strerror(errno));
}

static tally_status write_rest(const writer *w, const tally_image_cache *c)
{
    static const uint8_t zeros[8];
    const tally_image_block *b = w->block;
    const size_t gap = stats_offset(c, b) - b->count * tally_image_bytes(&c->format);
    trailer end = {.key = b->key, .count = b->count, .text = w->text.n};

    memcpy(end.magic, magic, sizeof magic);
    bool good = put(w, zeros, gap) && put(w, w->stats, b->count * sizeof *w->stats) &&
                put(w, tally_strbuf_text(&w->text).at, w->text.n);
    end.checksum = XXH3_64bits_digest(w->hash);
    good = good && fwrite(&end, 1, sizeof end, w->file) == sizeof end &&
           fflush(w->file) == 0;
    return good ? TALLY_OK : write_error(w->path);
}

static tally_status write_block(writer *w, const tally_image_cache *c)
{
    const tally_image_block *b = w->block;
    const size_t n = tally_image_bytes(&c->format);
    char name[TALLY_PATH_MOST];

    w->hash = XXH3_createState();
    w->stats = calloc(b->count, sizeof *w->stats);
    w->pixels = malloc(n);
    if (!w->hash || !w->stats || !w->pixels || XXH3_64bits_reset(w->hash) != XXH_OK)
        return TALLY_FAIL(MEMORY, "no memory for %zu images", b->count);
    for (size_t i = 0; i < b->count && !w->superseded; i++) {
        TALLY_TRY(tally_path(name, "%s/%s", w->list->root,
                             tally_image_list_name(w->list, b->first + i)));
        TALLY_TRY(decode(w, name, &w->stats[i]));
        if (!put(w, w->pixels, n)) return write_error(w->path);
        w->superseded = i % POLL_EVERY == 0 && tally_file_exists(w->path);
    }
    return w->superseded ? TALLY_OK : write_rest(w, c);
}

static void close_writer(writer *w)
{
    XXH3_freeState(w->hash);
    free(w->stats);
    free(w->pixels);
    tally_strbuf_close(&w->text);
}

static uint64_t random_number(void)
{
    uint64_t number = (uint64_t)getpid();

    return getrandom(&number, sizeof number, 0) < 0 ? (uint64_t)getpid() : number;
}

/* Writes a temporary file and renames it, unless another process finishes first. */
static tally_status create_block(const tally_image_cache *c, const tally_image_block *b,
                                 const tally_image_list *l, tally_image_decoder *r,
                                 const char *path)
{
    char temporary[TALLY_PATH_MOST];
    writer w = {.block = b, .list = l, .decoder = r, .path = path};

    TALLY_TRY(
        tally_path(temporary, "%s.%llx", path, (unsigned long long)random_number()));
    int file = tally_private_file_create(temporary);

    w.file = file < 0 ? NULL : fdopen(file, "wb");
    if (file >= 0 && !w.file) close(file);
    tally_status status = w.file ? write_block(&w, c) : write_error(temporary);
    if (w.file && fclose(w.file) != 0 && !status) status = write_error(temporary);
    if (!status && !w.superseded && rename(temporary, path) != 0)
        status = write_error(path);
    if (w.file && (status || w.superseded)) unlink(temporary);
    close_writer(&w);
    return status;
}

/* For a process that may not write to the cache. */
static tally_status create_in_memory(const tally_image_cache *c, tally_image_block *b,
                                     const tally_image_list *l, tally_image_decoder *r)
{
    const double bytes_max = 256e6;
    writer w = {.block = b, .list = l, .decoder = r, .path = ""};
    bool found = false;
    char path[32];

    if ((double)l->count * (double)tally_image_bytes(&c->format) > bytes_max)
        return TALLY_FAIL(FILE, "the images of %s have not been decoded yet", l->root);
    int file = memfd_create("tally-images", MFD_CLOEXEC);

    w.file = file < 0 ? NULL : fdopen(file, "wb");
    if (file >= 0 && !w.file) close(file);
    if (!w.file) return TALLY_FAIL(MEMORY, "no memory for %zu images", b->count);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    tally_status status = write_block(&w, c);

    if (!status) status = map_block(c, b, path, &found);
    if (!status && !found) status = TALLY_FAIL(FILE, "cannot open %s", path);
    fclose(w.file);
    close_writer(&w);
    return status;
}

/* ---- all blocks ---- */

/* Called before the first block is created. */
static tally_status check_disk_space(const tally_image_cache *c)
{
    char path[TALLY_PATH_MOST];
    size_t missing = 0;

    for (size_t i = 0; i < c->count; i++) {
        TALLY_TRY(block_path(c, &c->block[i], path));
        if (!tally_file_exists(path)) missing += c->block[i].count;
    }
    return tally_cache_folder_check(c->folder, missing, tally_image_bytes(&c->format));
}

/* Retries, because several processes may remove a corrupt block, and a new one with
 * it. */
static tally_status open_block(tally_image_cache *c, tally_image_block *b,
                               const tally_image_list *l, tally_image_decoder *r)
{
    char path[TALLY_PATH_MOST];
    bool found;

    TALLY_TRY(block_path(c, b, path));
    for (int attempt = 0; attempt < 4; attempt++) {
        TALLY_TRY(map_block(c, b, path, &found));
        if (found) return TALLY_OK;
        if (tally_private_is_forbidden()) return create_in_memory(c, b, l, r);
        if (!c->made) TALLY_TRY(check_disk_space(c));
        TALLY_TRY(create_block(c, b, l, r, path));
        c->made = true;
    }
    return TALLY_FAIL(
        FILE, "%s differs from what was just written; the disk may be faulty", path);
}

/* A permutation of [0, n) that differs between processes. */
static size_t *shuffle(size_t n)
{
    size_t *order = calloc(n + 1, sizeof *order);
    uint64_t random_state = random_number();

    for (size_t i = 0; order && i < n; i++) {
        random_state = XXH3_64bits_withSeed(&i, sizeof i, random_state);
        size_t other = random_state % (i + 1);

        order[i] = i;
        order[i] = order[other];
        order[other] = i;
    }
    return order;
}

static tally_status open_blocks(tally_image_cache *c, const tally_image_list *l)
{
    tally_image_decoder decoder = {.to.format = c->format};
    size_t *order = shuffle(c->count);
    tally_status status = TALLY_OK;

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %zu blocks", c->count);
    for (size_t i = 0, done = 0; i < c->count && !status; i++) {
        status = open_block(c, &c->block[order[i]], l, &decoder);
        done += c->block[order[i]].count;
        tally_progress_report(done, l->count, "files are decoded");
    }
    tally_image_decoder_close(&decoder);
    free(order);
    if (c->made) tally_cache_folder_evict(c->folder);
    return status;
}

tally_status tally_image_cache_open(tally_image_cache *c, const char *folder,
                                    const tally_image_list *l,
                                    const tally_image_format *format)
{
    *c = (tally_image_cache){.format = *format};
    TALLY_TRY(tally_cache_folder_open(c->folder, folder));
    TALLY_TRY(split_into_blocks(c, l));
    return open_blocks(c, l);
}

bool tally_image_cache_has_16_bits(const tally_image_cache *c)
{
    for (size_t i = 0; i < c->count; i++)
        for (size_t k = 0; k < c->block[i].count; k++)
            if (c->block[i].stats[k].has_16_bits) return true;
    return false;
}

void tally_image_cache_close(tally_image_cache *c)
{
    for (size_t i = 0; i < c->count; i++)
        unmap(&c->block[i]);
    free(c->block);
    *c = (tally_image_cache){0};
}
