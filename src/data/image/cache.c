/* cache.c — the pictures of a folder, decoded once and mapped from disk.
 *
 *     FOLDER/KEY.pictures: pixels of each file | facts of each | sentences | ending
 *     ending: "tally pictures 1" | key | files | bytes of sentences | XXH3-64 of all before
 *
 * A block is some 256 files, next to each other in the order of their names, or fewer large
 * ones; it ends behind a name whose hash says so, and KEY hashes names, sizes and times, so
 * that a new picture makes a block or two anew and not all behind it.
 *
 * Each process goes through the blocks in an order of its own, maps those that are there,
 * and makes those that are not: so the ranks of a run, of one machine or of several that
 * share the folder, and runs that start together, divide the work without a word.  Now and
 * then two make the same block; the later one notices, or replaces it by its equal.  A
 * block gets its name when it is whole.  Nobody waits for anybody, and who is killed
 * leaves nothing that others would take for pictures. */

#include "data/image/cache.h"

#include "base/file.h"
#include "data/image/cache_folder.h"
#include "data/image/decode/decode.h"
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
    KILOBYTES_MOST = 16 << 10, /* some photographs: a fifth of a second */
    LOOKS = 16
};

typedef struct ending {
    char magic[16];
    uint64_t key, count, text, checksum;
} ending;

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

/* ---- blocks ---- */

static uint64_t hash_form(const tally_image_format *form)
{
    enum { WAY = 1 }; /* another one when the same file becomes other pixels */

    const uint64_t says[] = {WAY, form->shape[0], form->shape[1], form->shape[2],
                             form->stretch};

    return XXH3_64bits(says, sizeof says);
}

/* Cuts the list; every process does it alike. */
static tally_status cut(tally_image_cache *c, const tally_image_list *l)
{
    size_t room = 0, first = 0, kilobytes = 0;
    uint64_t key = hash_form(&c->form);

    for (size_t i = 0; i < l->count; i++) {
        const char *name = tally_image_list_name(l, i);
        uint64_t hash = XXH3_64bits(name, strlen(name));

        key = XXH3_64bits_withSeed(&l->file[i].stamp, sizeof l->file[i].stamp,
                                   key ^ hash);
        kilobytes += l->file[i].kilobytes;
        if (hash % BLOCK && i + 1 - first < BLOCK_MOST && kilobytes < KILOBYTES_MOST &&
            i + 1 < l->count)
            continue;
        if (c->count == room) {
            room = 2 * room + 16;
            tally_image_block *grown = realloc(c->block, room * sizeof *grown);

            if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu blocks", room);
            c->block = grown;
        }
        c->block[c->count++] =
            (tally_image_block){.first = first, .count = i + 1 - first, .key = key};
        first = i + 1;
        kilobytes = 0;
        key = hash_form(&c->form);
    }
    return TALLY_OK;
}

static tally_status name_block(const tally_image_cache *c, const tally_image_block *b,
                               char *path)
{
    return tally_path(path, "%s/%016llx.pictures", c->folder,
                      (unsigned long long)b->key);
}

/* Where the facts begin. */
static size_t pixels_of(const tally_image_cache *c, const tally_image_block *b)
{
    return (b->count * tally_image_bytes(&c->form) + 7) / 8 * 8;
}

/* ---- reading ---- */

/* Whether what is mapped is that block, whole. */
static bool is_whole(const tally_image_cache *c, tally_image_block *b)
{
    const size_t pixels = pixels_of(c, b), facts = b->count * sizeof *b->facts;
    ending end;

    if (b->bytes < pixels + facts + sizeof end) return false;
    const size_t inside = b->bytes - sizeof end;
    memcpy(&end, b->at + inside, sizeof end);
    if (memcmp(end.magic, magic, sizeof magic) != 0 || end.key != b->key ||
        end.count != b->count || end.text != inside - pixels - facts ||
        end.checksum != XXH3_64bits(b->at, inside))
        return false;
    b->facts = (const void *)(b->at + pixels);
    b->text = (const char *)b->at + pixels + facts;
    return true;
}

static void unmap(tally_image_block *b)
{
    if (b->at) munmap(b->at, b->bytes);
    b->at = NULL;
}

/* *found: false where there is none, or was a damaged one.  Looking at all of it leaves it in
 * memory as the system's own, not as that of this process. */
static tally_status look(const tally_image_cache *c, tally_image_block *b,
                         const char *path, bool *found)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat facts = {0};

    *found = false;
    if (file < 0 && errno == ENOENT) return TALLY_OK;
    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (fstat(file, &facts) == 0 && facts.st_size > 0) {
        b->bytes = (size_t)facts.st_size;
        b->at = mmap(NULL, b->bytes, PROT_READ, MAP_SHARED, file, 0);
        if (b->at == MAP_FAILED) b->at = NULL;
    }
    int why = errno;
    tally_cache_folder_touch(file, &facts);
    close(file);
    if (!b->at && facts.st_size > 0)
        return TALLY_FAIL(FILE, "cannot map %s: %s", path, strerror(why));
    *found = b->at && is_whole(c, b);
    if (*found) madvise(b->at, b->bytes, MADV_DONTNEED);
    if (*found) return TALLY_OK;
    unmap(b);
    return unlink(path) == 0 || errno == ENOENT
               ? TALLY_OK
               : TALLY_FAIL(FILE, "%s is damaged, and cannot be removed: %s", path,
                            strerror(errno));
}

/* ---- writing ---- */

typedef struct writer {
    FILE *file;
    XXH3_state_t *hash;
    tally_image_stats *facts; /* owned, as are the next two */
    uint8_t *pixels;          /* of the picture at hand */
    char *text;
    size_t used;
} writer;

static bool put(const writer *w, const void *bytes, size_t n)
{
    return XXH3_64bits_update(w->hash, bytes, n) == XXH_OK &&
           fwrite(bytes, 1, n, w->file) == n;
}

/* Keeps why a picture is left out, as it will be said. */
static tally_status note(writer *w, tally_image_stats *f, bool foreign)
{
    const char *why = tally_error_sentence();
    size_t n = strlen(why) + 1;
    char *grown = foreign ? w->text : realloc(w->text, w->used + n);

    f->state = foreign ? TALLY_IMAGE_UNSUPPORTED : TALLY_IMAGE_DAMAGED;
    if (foreign) return TALLY_OK;
    if (!grown) return TALLY_FAIL(MEMORY, "no memory for an error message");
    w->text = grown;
    memcpy(w->text + w->used, why, n);
    f->why = (uint32_t)w->used;
    w->used += n;
    return TALLY_OK;
}

static tally_status decode(tally_image_decoder *r, const char *path, writer *w,
                           tally_image_stats *f)
{
    const size_t n = tally_image_bytes(&r->to.form);
    bool foreign;
    tally_status status = tally_image_decode(r, path, w->pixels, &foreign);

    if (status && status != TALLY_FORMAT) return status;
    if (status) memset(w->pixels, 0, n);
    *f = tally_image_measure(w->pixels, n);
    status = status ? note(w, f, foreign) : TALLY_OK;
    if (!status) tally_error_clear();
    return status;
}

static tally_status refuse(const char *path)
{
    return TALLY_FAIL(FILE,
                      "cannot write %s: %s; set cache=DIR to store decoded images "
                      "elsewhere",
                      path, strerror(errno));
}

static tally_status write_pixels(writer *w, const tally_image_cache *c,
                                 const tally_image_block *b, const tally_image_list *l,
                                 tally_image_decoder *r, const char *path, bool *late)
{
    const size_t n = tally_image_bytes(&c->form);
    char name[TALLY_PATH_MOST];

    for (size_t i = 0; i < b->count && !*late; i++) {
        TALLY_TRY(
            tally_path(name, "%s/%s", l->root, tally_image_list_name(l, b->first + i)));
        TALLY_TRY(decode(r, name, w, &w->facts[i]));
        if (!put(w, w->pixels, n)) return refuse(path);
        *late = i % LOOKS == 0 && tally_file_exists(path);
    }
    return TALLY_OK;
}

static tally_status write_rest(const writer *w, const tally_image_cache *c,
                               const tally_image_block *b, const char *path)
{
    static const uint8_t zeros[8];
    const size_t gap = pixels_of(c, b) - b->count * tally_image_bytes(&c->form);
    ending end = {.key = b->key, .count = b->count, .text = w->used};

    memcpy(end.magic, magic, sizeof magic);
    bool good = put(w, zeros, gap) && put(w, w->facts, b->count * sizeof *w->facts) &&
                put(w, w->text ? w->text : "", w->used);
    end.checksum = XXH3_64bits_digest(w->hash);
    good = good && fwrite(&end, 1, sizeof end, w->file) == sizeof end &&
           fflush(w->file) == 0;
    return good ? TALLY_OK : refuse(path);
}

static tally_status write_block(writer *w, const tally_image_cache *c,
                                const tally_image_block *b, const tally_image_list *l,
                                tally_image_decoder *r, const char *path, bool *late)
{
    w->hash = XXH3_createState();
    w->facts = calloc(b->count, sizeof *w->facts);
    w->pixels = malloc(tally_image_bytes(&c->form));
    if (!w->hash || !w->facts || !w->pixels || XXH3_64bits_reset(w->hash) != XXH_OK)
        return TALLY_FAIL(MEMORY, "no memory for %zu images", b->count);
    TALLY_TRY(write_pixels(w, c, b, l, r, path, late));
    return *late ? TALLY_OK : write_rest(w, c, b, path);
}

static uint64_t draw(void)
{
    uint64_t number = (uint64_t)getpid();

    return getrandom(&number, sizeof number, 0) < 0 ? (uint64_t)getpid() : number;
}

/* Beside its place, and then there; unless someone else has been quicker. */
static tally_status make(const tally_image_cache *c, const tally_image_block *b,
                         const tally_image_list *l, tally_image_decoder *r,
                         const char *path)
{
    char fresh[TALLY_PATH_MOST];
    writer w = {0};
    bool late = false;

    TALLY_TRY(tally_path(fresh, "%s.%llx", path, (unsigned long long)draw()));
    w.file = fopen(fresh, "wbxe");
    tally_status status =
        w.file ? write_block(&w, c, b, l, r, path, &late) : refuse(fresh);
    if (w.file && fclose(w.file) != 0 && !status) status = refuse(fresh);
    if (!status && !late && rename(fresh, path) != 0) status = refuse(path);
    if (w.file && (status || late)) unlink(fresh);
    XXH3_freeState(w.hash);
    free(w.facts);
    free(w.pixels);
    free(w.text);
    return status;
}

/* ---- all of them ---- */

/* Before the first one is made. */
static tally_status check_room(const tally_image_cache *c)
{
    char path[TALLY_PATH_MOST];
    size_t missing = 0;

    for (size_t i = 0; i < c->count; i++) {
        TALLY_TRY(name_block(c, &c->block[i], path));
        if (!tally_file_exists(path)) missing += c->block[i].count;
    }
    return tally_cache_folder_check(c->folder, missing, tally_image_bytes(&c->form));
}

/* One that is damaged may be removed by several, and a new one with it. */
static tally_status open_block(tally_image_cache *c, tally_image_block *b,
                               const tally_image_list *l, tally_image_decoder *r)
{
    char path[TALLY_PATH_MOST];
    bool found;

    TALLY_TRY(name_block(c, b, path));
    for (int turn = 0; turn < 4; turn++) {
        TALLY_TRY(look(c, b, path, &found));
        if (found) return TALLY_OK;
        if (!c->made) TALLY_TRY(check_room(c));
        TALLY_TRY(make(c, b, l, r, path));
        c->made = true;
    }
    return TALLY_FAIL(
        FILE, "%s differs from what was just written; the disk may be faulty", path);
}

/* The numbers below n in an order that other processes do not have. */
static size_t *shuffle(size_t n)
{
    size_t *order = calloc(n + 1, sizeof *order);
    uint64_t chance = draw();

    for (size_t i = 0; order && i < n; i++) {
        chance = XXH3_64bits_withSeed(&i, sizeof i, chance);
        size_t other = chance % (i + 1);

        order[i] = i;
        order[i] = order[other];
        order[other] = i;
    }
    return order;
}

static tally_status open_blocks(tally_image_cache *c, const tally_image_list *l)
{
    tally_image_decoder reader = {.to.form = c->form};
    size_t *order = shuffle(c->count);
    tally_status status = TALLY_OK;

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %zu blocks", c->count);
    for (size_t i = 0, done = 0; i < c->count && !status; i++) {
        status = open_block(c, &c->block[order[i]], l, &reader);
        done += c->block[order[i]].count;
        tally_progress_report(done, l->count, "files are decoded");
    }
    tally_image_decoder_close(&reader);
    free(order);
    if (c->made) tally_cache_folder_evict(c->folder);
    return status;
}

tally_status tally_image_cache_open(tally_image_cache *c, const char *folder,
                                    const tally_image_list *l,
                                    const tally_image_format *form)
{
    *c = (tally_image_cache){.form = *form};
    TALLY_TRY(tally_cache_folder_open(c->folder, folder));
    TALLY_TRY(cut(c, l));
    return open_blocks(c, l);
}

void tally_image_cache_close(tally_image_cache *c)
{
    for (size_t i = 0; i < c->count; i++)
        unmap(&c->block[i]);
    free(c->block);
    *c = (tally_image_cache){0};
}
