/* unit.c — the sizes and stamps of units, and building one. */

#include "tally/layout.h"

#include "base/mirror.h"
#include "base/system/memory.h"
#include "base/system/space.h"
#include "base/text.h"
#include "data/blocks/internal.h"
#include "data/blocks/replay.h"
#include "data/io/private.h"
#include "data/progress.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    MEMORY_CHECK_BYTES = 8 << 20,
    UNITS_MAX = 16384 /* a process has 65,530 mappings */
};

static const char zeros[STORE_ALIGNMENT];

uint64_t tally_file_stamp(const struct stat *info)
{
    /* Each job of --sync changes the ctime of a stored file, whose mtime follows from its content. */
    const struct timespec changed =
        (info->st_nlink > 1 || info->st_mode & S_ISVTX) && getenv(TALLY_SYNC_ROOT)
            ? info->st_mtim
            : info->st_ctim;
    const int64_t written[] = {info->st_size, info->st_mtim.tv_sec,
                               info->st_mtim.tv_nsec, changed.tv_sec, changed.tv_nsec};

    return XXH3_64bits(written, sizeof written);
}

tally_status tally_unit_of_file(tally_unit *unit, const char *path)
{
    char real[TALLY_PATH_MOST];
    struct stat info;

    if (stat(path, &info) != 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    const char *name = realpath(path, real) ? real : path;
    const char *root = getenv(TALLY_SYNC_ROOT); /* another folder in each job */

    if (root && strncmp(name, root, strlen(root)) == 0) name += strlen(root);
    *unit = (tally_unit){
        .path = path,
        .bytes = (uint64_t)info.st_size,
        .stamp = XXH3_64bits_withSeed(name, strlen(name), tally_file_stamp(&info))};
    return TALLY_OK;
}

/* Powers of two, so that a few more files rarely change the other units. */
static size_t size_between(uint64_t wanted, size_t min, size_t max)
{
    while (min < max && 2 * min <= wanted)
        min *= 2;
    return min;
}

/* The block size that a test has set, to get many blocks of little data; 0: not set. */
static size_t forced_block_bytes(void)
{
    const char *text = getenv("TALLY_BLOCK_BYTES");
    uint64_t bytes;

    return text && tally_text_count(text, &bytes) ? bytes : 0;
}

size_t tally_unit_bytes(uint64_t total)
{
    const size_t forced = forced_block_bytes();
    const size_t max = size_between(total / (UNITS_MAX / 2), 4 << 20, 1 << 30);

    return forced ? 4 * forced : size_between(total / 128, 256 << 10, max);
}

size_t tally_block_bytes(uint64_t total)
{
    const size_t forced = forced_block_bytes();

    return forced ? forced : size_between(total / 2048, 16 << 10, 1 << 20);
}

/* ---- building ---- */

typedef enum destination { TO_CACHE, TO_MEMORY, TO_NOWHERE } destination;

struct tally_unit_writer {
    tally_block_store *store;
    destination to;
    tally_cache_file file;
    store_mapping memory;
    bool cache_failed;
    uint64_t blocks, data_bytes;
    tally_strbuf record, summary, block;
};

void store_unmap(store_mapping *m)
{
    if (m->at) munmap(m->at, m->bytes);
    *m = (store_mapping){0};
}

/* Pages, unlike the heap, go back to the system once they are copied to shared memory. */
static bool reserve(store_mapping *m, size_t used, size_t needed)
{
    if (m->at && needed <= m->bytes) return true;
    char *at = mmap(NULL, 2 * needed, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (at == MAP_FAILED) return false;
    if (m->at) memcpy(at, m->at, used);
    store_unmap(m);
    *m = (store_mapping){at, 2 * needed};
    return true;
}

static tally_status append_to_memory(tally_unit_writer *w)
{
    const size_t n = w->block.n;
    const uint64_t total = atomic_fetch_add(&w->store->allocated, n) + n;

    const bool is_short =
        total / MEMORY_CHECK_BYTES != (total - n) / MEMORY_CHECK_BYTES &&
        (total > tally_memory_hard_limit() ||
         !tally_memory_allows(n + MEMORY_CHECK_BYTES));

    if (is_short || !reserve(&w->memory, w->data_bytes - n, w->data_bytes))
        return TALLY_FAIL(
            MEMORY,
            "no memory for more than %.0f MB of data; with TALLY_CACHE_MIN=0, "
            "data from regular files is kept on disk",
            1e-6 * (double)total);
    memcpy(w->memory.at + w->data_bytes - n, w->block.at, n);
    return TALLY_OK;
}

tally_status tally_unit_add_block(tally_unit_writer *w, size_t rows,
                                  const tally_block_array *arrays, size_t count)
{
    block_record b = {.rows = rows, .offset = w->data_bytes};

    assert(count <= TALLY_BLOCK_ARRAYS);
    tally_progress_advance();
    if (!rows) return TALLY_OK;
    w->block.n = 0;
    for (size_t i = 0; i < count; i++) {
        const tally_block_array *a = &arrays[i];

        b.array[i].bytes = a->bytes;
        b.array[i].offset = a->in_place ? a->offset : b.offset + w->block.n;
        b.in_place |= (uint64_t)a->in_place << i;
        if (a->in_place || !a->bytes) continue;
        tally_strbuf_add(&w->block, a->at, a->bytes);
        tally_strbuf_add(&w->block, zeros, -a->bytes % STORE_ALIGNMENT);
    }
    TALLY_TRY(tally_strbuf_status(&w->block));
    b.bytes = w->block.n;
    b.checksum = XXH3_64bits(w->block.at, b.bytes);
    tally_strbuf_add(&w->record, &b, sizeof b);
    w->blocks++;
    w->data_bytes += b.bytes;
    if (!b.bytes || w->to == TO_NOWHERE) return TALLY_OK;
    if (w->to == TO_MEMORY) return append_to_memory(w);
    const tally_status status = tally_cache_write(&w->file, w->block.at, b.bytes);

    w->cache_failed |= status != TALLY_OK;
    return status;
}

tally_strbuf *tally_unit_summary(tally_unit_writer *w)
{
    return &w->summary;
}

tally_status store_input_changed(const tally_block_store *s, size_t unit)
{
    const char *path = s->input.units[unit].path;

    if (s->index.on_disk) tally_cache_remove(&s->cache, s->key[s->input.count]);
    return TALLY_FAIL(
        MISMATCH,
        "%s has changed since it was first read, or the hosts have different data",
        path ? path : "a data file");
}

bool tally_store_unit_file(const tally_block_store *s, size_t unit, size_t i,
                           char *path)
{
    const tally_store_input *in = &s->input;

    if (in->file) return in->file(in->context, unit, i, path);
    return i == 0 && in->units[unit].path &&
           !tally_path(path, "%s", in->units[unit].path);
}

int store_open_cached(const tally_block_store *s, size_t unit)
{
    const tally_strbuf *expected = &s->unit[unit].record;
    TALLY_SCOPED_STRBUF record = {0};
    int file;

    if (!s->index.on_disk || !tally_cache_load(&s->cache, s->key[unit], &record, &file))
        return -1;
    if (record.n == expected->n && memcmp(record.at, expected->at, record.n) == 0)
        return file;
    close(file);
    return -1;
}

tally_status store_check_copied(const tally_block_store *s, size_t unit)
{
    char path[TALLY_PATH_MOST];

    for (size_t i = 0;
         getenv(TALLY_SYNC_ROOT) && tally_store_unit_file(s, unit, i, path); i++)
        if (tally_file_is_placeholder(path))
            return TALLY_FAIL(
                FILE,
                "%s was not copied to this host; --sync-include with the data's folder copies all of it",
                tally_mirror_original(path));
    return TALLY_OK;
}

bool store_has_files(const tally_block_store *s, size_t unit)
{
    if (!store_check_copied(s, unit)) return true;
    tally_error_clear();
    return false;
}

bool store_is_in_place(const tally_block_store *s, size_t unit)
{
    const unit_record *record = s->unit[unit].record.at;

    for (size_t i = 0; i < record->blocks; i++)
        if (record->block[i].in_place) return true;
    return false;
}

static tally_status fill(tally_unit_writer *w, size_t unit, void **workspace)
{
    const tally_block_store *s = w->store;
    const tally_strbuf *known = &s->unit[unit].record;

    TALLY_TRY(store_check_copied(s, unit));
    tally_strbuf_extend(&w->record, sizeof(unit_record));
    const size_t bytes = s->input.workspace_bytes;
    if (bytes && !*workspace && !(*workspace = tally_allocate(bytes, 1)))
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes to prepare the data", bytes);
    TALLY_TRY(s->input.build(s->input.context, unit, *workspace, w));
    TALLY_TRY(tally_strbuf_status(&w->summary));
    tally_strbuf_add(&w->record, tally_strbuf_text(&w->summary).at, w->summary.n);
    tally_strbuf_add(&w->record, zeros, -w->summary.n % sizeof(uint64_t));
    TALLY_TRY(tally_strbuf_status(&w->record));
    *(unit_record *)w->record.at = (unit_record){.size = w->record.n,
                                                 .data_bytes = w->data_bytes,
                                                 .summary_bytes = w->summary.n,
                                                 .blocks = w->blocks};
    if (known->n &&
        (known->n != w->record.n || memcmp(known->at, w->record.at, known->n) != 0))
        return store_input_changed(s, unit);
    return TALLY_OK;
}

static tally_status fill_file(tally_unit_writer *w, size_t unit, void **workspace)
{
    tally_status status =
        tally_cache_create(&w->file, &w->store->cache, w->store->key[unit]);

    if (!status) {
        status = fill(w, unit, workspace);
        if (status) tally_cache_discard(&w->file);
        TALLY_TRY(status);
        status = tally_cache_commit(&w->file, tally_strbuf_text(&w->record));
    }
    w->cache_failed = status != TALLY_OK;
    return status;
}

static tally_status build(tally_unit_writer *w, size_t unit, void **workspace)
{
    const tally_status status =
        w->to == TO_CACHE ? fill_file(w, unit, workspace) : fill(w, unit, workspace);
    unit_state *u = &w->store->unit[unit];

    if (status) {
        store_unmap(&w->memory);
        store_close_workspace(w->store, workspace);
    } else if (w->to == TO_MEMORY) {
        u->memory = w->memory;
        u->data = w->memory.at;
        u->is_file = false;
    }
    u->is_new = !status && w->to == TO_CACHE;
    if (!status && !u->record.n)
        u->record = w->record;
    else
        tally_strbuf_close(&w->record);
    tally_strbuf_close(&w->summary);
    tally_strbuf_close(&w->block);
    return status;
}

/* A dry run writes no file, and keeps only the units that it reads. */
static destination destination_of(const tally_block_store *s, size_t unit)
{
    if (!s->index.on_disk || s->cache_failed) return TO_MEMORY;
    if (s->cache.has_given_way && s->fits_memory) return TO_MEMORY;
    if (!tally_private_is_forbidden()) return TO_CACHE;
    return s->unit[unit].record.n || s->input.bytes < s->cache.min_bytes ? TO_MEMORY
                                                                         : TO_NOWHERE;
}

tally_status store_build_unit(tally_block_store *s, size_t unit, void **workspace)
{
    tally_unit_writer w = {.store = s, .to = destination_of(s, unit)};
    tally_status status = build(&w, unit, workspace);

    /* NFS reports a full disk only when the file is closed. */
    while (w.cache_failed && tally_cache_evict(&s->cache, status)) {
        w = (tally_unit_writer){.store = s, .to = TO_CACHE};
        status = build(&w, unit, workspace);
    }
    const bool is_full_after_opening = s->block && tally_space_is_lacking(status);

    if (!w.cache_failed ||
        !(s->may_skip_cache || (is_full_after_opening && s->fits_memory)))
        return status;
    if (!atomic_exchange(&s->cache_failed, true)) tally_error_save(&s->cache_error);
    tally_error_clear();
    w = (tally_unit_writer){.store = s, .to = TO_MEMORY};
    return build(&w, unit, workspace);
}

tally_status store_verify_unit(tally_block_store *s, size_t unit)
{
    tally_unit_writer w = {.store = s, .to = TO_NOWHERE};
    void *workspace = NULL;
    const tally_status status = fill(&w, unit, &workspace);

    store_close_workspace(s, &workspace);
    tally_strbuf_close(&w.record);
    tally_strbuf_close(&w.summary);
    tally_strbuf_close(&w.block);
    return status;
}

void store_close_workspace(const tally_block_store *s, void **workspace)
{
    if (*workspace && s->input.close_workspace) s->input.close_workspace(*workspace);
    free(*workspace);
    *workspace = NULL;
}
