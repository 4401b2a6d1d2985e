/* read.c — maps and verifies a block at its first use, and reads blocks ahead.
 *
 * Mappings last until the store is closed, so a reader holds no lock.  Their pages belong to the
 * page cache, which the kernel reclaims.  Its own read-ahead is off, because it would read far
 * more than a row at each fault; whole blocks are requested instead. */

#include "base/scalar.h"
#include "base/system/thread.h"
#include "data/blocks/excerpt.h"
#include "data/blocks/hosts.h"
#include "data/blocks/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    REQUEST_BYTES = 128 << 10 /* the kernel may cut longer requests short */
};

static uintptr_t page_bytes(void)
{
    return (uintptr_t)sysconf(_SC_PAGESIZE);
}

static void advise(uintptr_t start, size_t bytes, int advice)
{
    madvise((void *)start, bytes, advice); /* NOLINT(performance-no-int-to-ptr) */
}

static void request_pages(const void *at, size_t bytes)
{
    const uintptr_t end = (uintptr_t)at + bytes;

    for (uintptr_t p = (uintptr_t)at & -page_bytes(); p < end; p += REQUEST_BYTES)
        advise(p, tally_min(end - p, REQUEST_BYTES), MADV_WILLNEED);
}

/* The pages stay in the page cache, and are the first to be reclaimed. */
static void release_pages(const void *at, size_t bytes)
{
    const uintptr_t page = page_bytes(), start = ((uintptr_t)at + page - 1) & -page;
    const uintptr_t end = ((uintptr_t)at + bytes) & -page;

    if (end <= start) return;
#ifdef MADV_COLD
    advise(start, end - start, MADV_COLD);
#endif
    advise(start, end - start, MADV_DONTNEED);
}

/* ---- cache files, under the store's lock ---- */

static tally_status build_again(tally_block_store *s, size_t unit)
{
    if (unit < s->next_unit) store_close_workspace(s, &s->workspace);
    s->next_unit = unit + 1;
    const tally_data_group *group = tally_group_set(NULL);
    const tally_status status = store_build_unit(s, unit, &s->workspace);

    tally_group_set(group);
    return status;
}

static tally_status refuse_cache(const tally_block_store *s)
{
    if (s->cache_failed) return TALLY_FAIL(FILE, "%s", s->cache_error.sentence);
    return TALLY_FAIL(
        FILE,
        "a file in %s is missing or differs from what was just written; another program may be removing the files, or the disk may be faulty",
        s->cache.folder);
}

/* ---- lost files (mappings.c) ---- */

/* Readers do not verify a block twice, so this verifies all.  It reads them in a way that can fail. */
static bool has_blocks(int file, const unit_record *record)
{
    TALLY_SCOPED_STRBUF bytes = {0};

    for (const block_record *r = record->block; r < record->block + record->blocks;
         r++) {
        bytes.n = 0;
        if (r->bytes &&
            (!tally_strbuf_extend(&bytes, r->bytes) ||
             pread(file, bytes.at, r->bytes, (off_t)r->offset) != (ssize_t)r->bytes ||
             XXH3_64bits(bytes.at, r->bytes) != r->checksum))
            return false;
    }
    return true;
}

/* Commits nothing if the unit's file is lost too; `remap` then makes another attempt. */
static tally_status copy_blocks(excerpt_writer *w, const excerpt_source *from,
                                const unit_record *kept)
{
    TALLY_SCOPED_STRBUF bytes = {0};

    for (size_t i = 0; i < kept->blocks; i++) {
        if (!kept->block[i].rows) continue;
        bytes.n = 0;
        tally_strbuf_extend(&bytes, kept->block[i].bytes);
        TALLY_TRY(tally_strbuf_status(&bytes));
        if (!excerpt_source_read(from, &w->whole->block[i], bytes.at)) return TALLY_OK;
        TALLY_TRY(excerpt_add(w, i, bytes.at));
    }
    return excerpt_commit(w);
}

/* The host that has sent the blocks is not listening any more, so this one builds their unit. */
static tally_status write_excerpt_again(tally_block_store *s, size_t excerpt)
{
    const size_t unit = excerpt - excerpt_of(s, 0);
    __attribute__((cleanup(excerpt_discard))) excerpt_writer w = {0};
    excerpt_source from;

    TALLY_TRY(build_again(s, unit));
    TALLY_TRY(excerpt_begin(&w, s, unit));
    excerpt_source_open(&from, s, unit);
    const tally_status status = copy_blocks(&w, &from, s->unit[excerpt].record.at);

    excerpt_source_close(&from);
    return status;
}

/* Another job or rank may have replaced the file by an equal one. */
static tally_status remap(tally_block_store *s, size_t unit, char *at, size_t bytes)
{
    const unit_state *u = &s->unit[unit];

    /* An exchange may have given an excerpt more blocks since it was mapped, and so other offsets. */
    if (!u->record.n || ((const unit_record *)u->record.at)->data_bytes != bytes)
        return TALLY_FAIL(FILE, "a file in %s was removed while it was in use",
                          s->cache.folder);
    for (int attempt = 0; !u->memory.at; attempt++) {
        const int file = store_open_cached(s, unit);

        if (file >= 0 && has_blocks(file, u->record.at))
            return store_remap_file(at, bytes, file);
        if (file >= 0) close(file);
        if (attempt == TALLY_CACHE_ATTEMPTS) return refuse_cache(s);
        TALLY_TRY(unit < s->input.count ? build_again(s, unit)
                                        : write_excerpt_again(s, unit));
    }
    return store_remap_copy(at, bytes, u->memory.at);
}

/* While a run opens its data, it withholds the messages itself. */
static tally_status withhold(const tally_block_store *s, tally_status status)
{
    return s->is_private && !tally_hosts_are_private()
               ? tally_hosts_withhold_error(status)
               : status;
}

static tally_status restore_data(void *store, size_t unit, char *at, size_t bytes)
{
    tally_block_store *s = store;

    pthread_mutex_lock(&s->lock);
    const tally_status status = remap(s, unit, at, bytes);
    pthread_mutex_unlock(&s->lock);
    return withhold(s, status);
}

/* NOLINTNEXTLINE(readability-non-const-parameter) */
static tally_status restore_input(void *store, size_t unit, char *at, size_t bytes)
{
    (void)at, (void)bytes;
    return withhold(store, store_input_changed(store, unit));
}

/* ---- mapping, under the store's lock ---- */

static tally_status map_if_cached(tally_block_store *s, size_t unit)
{
    unit_state *u = &s->unit[unit];
    const int file = store_open_cached(s, unit);

    if (file < 0) return TALLY_OK;
    const size_t bytes = ((const unit_record *)u->record.at)->data_bytes;

    u->is_file = true;
    return store_map_file(
        (file_mapping){
            .bytes = bytes, .restore = restore_data, .owner = s, .part = unit},
        file, &u->data);
}

/* damaged: a mapping of the unit that has failed a checksum, or NULL. */
static tally_status map_data(tally_block_store *s, size_t unit, const char *damaged)
{
    unit_state *u = &s->unit[unit];

    if (!u->data) TALLY_TRY(map_if_cached(s, unit));
    if (u->data && u->data != damaged) return TALLY_OK;
    u->data = NULL;
    TALLY_TRY(build_again(s, unit));
    return u->data ? TALLY_OK : map_if_cached(s, unit);
}

static bool has_path(const tally_block_store *s, size_t unit, const char *path)
{
    return unit < s->input.count && s->input.units[unit].path == path;
}

/* A file is mapped at its first use, which may come long after it was indexed. */
static tally_status verify_input(tally_block_store *s, size_t first)
{
    const tally_unit *indexed = &s->input.units[first];
    tally_unit now;

    TALLY_TRY(tally_unit_of_file(&now, indexed->path));
    if (now.stamp == indexed->stamp) return TALLY_OK;
    for (size_t unit = first; has_path(s, unit, indexed->path); unit++)
        TALLY_TRY(store_verify_unit(s, unit));
    return TALLY_OK;
}

/* Consecutive units of a file share one mapping, and one copy of the path. */
static tally_status map_input(tally_block_store *s, size_t unit)
{
    TALLY_TRY(store_check_copied(s, unit));
    const char *path = s->input.units[unit].path;
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat info;
    char *at = NULL;

    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (fstat(file, &info) != 0 || !info.st_size) {
        close(file);
        return store_input_changed(s, unit);
    }
    TALLY_TRY(store_map_file((file_mapping){NULL, (size_t)info.st_size, path,
                                            s->is_private, restore_input, s, unit},
                             file, &at));
    tally_mapping_watch(at);
    while (unit && has_path(s, unit - 1, path))
        unit--;
    TALLY_TRY(verify_input(s, unit));
    for (; has_path(s, unit, path); unit++) {
        s->unit[unit].input = at;
        s->unit[unit].input_bytes = (size_t)info.st_size;
    }
    return TALLY_OK;
}

/* u: the unit's state when the block was verified. */
static tally_status publish(tally_block_store *s, size_t unit, const unit_state *u,
                            const block_record *r, block_state *b)
{
    static const alignas(STORE_ALIGNMENT) char empty[1];

    if (b->ready) return TALLY_OK;
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++) {
        tally_block_array *a = &b->array[i];

        *a = (tally_block_array){empty, r->array[i].bytes, r->in_place >> i & 1,
                                 r->array[i].offset};
        if (!a->bytes) continue;
        if (a->in_place && a->offset + a->bytes > u->input_bytes)
            return store_input_changed(s, unit);
        a->at = (a->in_place ? u->input : u->data) + a->offset;
        if (a->in_place) request_pages(a->at, a->bytes);
        if (a->in_place || u->is_file) b->mapped |= (uint8_t)(1 << i);
    }
    b->ready = true;
    return TALLY_OK;
}

/* ---- reading ---- */

static bool is_intact(const unit_state *u, const block_record *r)
{
    if (!r->bytes) return true;
    if (!u->data || !u->is_file) return u->data != NULL;
    request_pages(u->data + r->offset, r->bytes);
    return XXH3_64bits(u->data + r->offset, r->bytes) == r->checksum;
}

/* Publishes block i of a unit if this host has an intact copy in an excerpt. */
static tally_status load_from_excerpt(tally_block_store *s, size_t unit, size_t i,
                                      block_state *b)
{
    const size_t excerpt = excerpt_of(s, unit);
    unit_state *e = &s->unit[excerpt];
    block_record r = {0};
    tally_status status = TALLY_OK;

    pthread_mutex_lock(&s->lock);
    if (!e->data && !s->unit[unit].data && excerpt_load(s, unit, &e->record))
        status = map_if_cached(s, excerpt);
    const unit_state seen = *e;

    if (e->data) r = ((const unit_record *)e->record.at)->block[i];
    pthread_mutex_unlock(&s->lock);
    if (status || !r.rows || !is_intact(&seen, &r)) return status;
    pthread_mutex_lock(&s->lock);
    status = publish(s, unit, &seen, &r, b);
    pthread_mutex_unlock(&s->lock);
    return status;
}

static tally_status load(tally_block_store *s, size_t block)
{
    const tally_unit_info *info = &s->index.unit[s->index.block[block].unit];
    const size_t unit = info->input;
    unit_state seen = {0};

    if (unit == SIZE_MAX) return tally_group_refuse_remote();
    const unit_record *record = s->unit[unit].record.at;
    const block_record *r = &record->block[block - info->first_block];

    TALLY_TRY(load_from_excerpt(s, unit, block - info->first_block, &s->block[block]));
    if (s->block[block].ready) return TALLY_OK;
    for (int attempt = 0; attempt < TALLY_CACHE_ATTEMPTS; attempt++) {
        pthread_mutex_lock(&s->lock);
        tally_status status = r->bytes ? map_data(s, unit, seen.data) : TALLY_OK;

        if (!status && r->in_place && !s->unit[unit].input) status = map_input(s, unit);
        seen = s->unit[unit];
        pthread_mutex_unlock(&s->lock);
        TALLY_TRY(status);
        if (!is_intact(&seen, r)) continue;
        pthread_mutex_lock(&s->lock);
        status = publish(s, unit, &seen, r, &s->block[block]);
        pthread_mutex_unlock(&s->lock);
        return status;
    }
    return refuse_cache(s);
}

tally_status tally_store_seek_block(tally_block_store *s, size_t block, tally_cursor *c)
{
    assert(block < s->index.blocks);
    if (!s->block[block].ready) TALLY_TRY(withhold(s, load(s, block)));
    *c = (tally_cursor){.array = s->block[block].array,
                        .rows = s->index.block[block].rows,
                        .block = block,
                        .unit = s->index.block[block].unit};
    return TALLY_OK;
}

tally_status tally_store_seek(tally_block_store *s, uint64_t row, tally_cursor *c)
{
    assert(row < s->index.rows);
    const tally_block_info *b = &s->index.block[s->block_near[row >> s->shift]];

    while (row >= b->first_row + b->rows)
        b++;
    TALLY_TRY(tally_store_seek_block(s, (size_t)(b - s->index.block), c));
    c->row = row - b->first_row;
    return TALLY_OK;
}

/* ---- reading ahead ---- */

static void for_mapped_arrays(const block_state *b,
                              void (*call)(const void *at, size_t bytes))
{
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++)
        if (b->mapped >> i & 1) call(b->array[i].at, b->array[i].bytes);
}

static void *read_queue(void *context)
{
    tally_block_store *s = context;
    read_ahead *a = &s->ahead;

    pthread_mutex_lock(&a->lock);
    while (!a->stop) {
        if (a->head == a->tail) {
            pthread_cond_wait(&a->wake, &a->lock);
            continue;
        }
        const size_t block = a->queue[a->head++ % s->index.blocks];

        s->block[block].queued = false;
        pthread_mutex_unlock(&a->lock);
        if (s->block[block].ready)
            for_mapped_arrays(&s->block[block], request_pages);
        else
            load(s, block); /* whoever reads the block gets the error */
        pthread_mutex_lock(&a->lock);
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

void tally_store_will_need(tally_block_store *s, size_t block)
{
    read_ahead *a = &s->ahead;

    if (!s->index.on_disk) return;
    pthread_mutex_lock(&a->lock);
    if (!a->started)
        a->started = tally_thread_start(&a->thread, NULL, read_queue, s) == 0;
    if (!s->block[block].queued) a->queue[a->tail++ % s->index.blocks] = block;
    s->block[block].queued = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

void tally_store_done_with(tally_block_store *s, size_t block)
{
    if (s->block[block].ready) for_mapped_arrays(&s->block[block], release_pages);
}

void store_stop_reading(tally_block_store *s)
{
    read_ahead *a = &s->ahead;

    if (!a->started) return;
    pthread_mutex_lock(&a->lock);
    a->stop = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
    pthread_join(a->thread, NULL);
    a->started = a->stop = false;
}
