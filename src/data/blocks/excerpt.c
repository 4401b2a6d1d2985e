/* excerpt.c — the blocks that a host keeps of a unit that another host has built.
 *
 * An excerpt is a cache file like that of a unit.  In its record the absent blocks have no rows, no
 * array is in place, and the summary is the hash of the unit's record.  Its key includes the name of
 * the host, because hosts may share the cache folder. */

#include "data/blocks/excerpt.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

static size_t padded(size_t bytes)
{
    return bytes + -bytes % STORE_ALIGNMENT;
}

static uint64_t hash_record(const tally_block_store *s, size_t unit)
{
    return XXH3_64bits(s->unit[unit].record.at, s->unit[unit].record.n);
}

static size_t record_bytes(const unit_record *whole)
{
    return sizeof *whole + whole->blocks * sizeof *whole->block + sizeof(uint64_t);
}

void excerpt_set_keys(tally_block_store *s)
{
    char host[256] = "";

    gethostname(host, sizeof host - 1);
    for (size_t i = 0; i < s->input.count; i++)
        s->key[excerpt_of(s, i)] = XXH3_64bits_withSeed(host, strlen(host), s->key[i]);
}

bool excerpt_load(const tally_block_store *s, size_t unit, tally_strbuf *record)
{
    const uint64_t hash = hash_record(s, unit);

    if (s->index.on_disk &&
        tally_cache_load(&s->cache, s->key[excerpt_of(s, unit)], record, NULL) &&
        record->n == record_bytes(s->unit[unit].record.at) &&
        memcmp((char *)record->at + record->n - sizeof hash, &hash, sizeof hash) == 0)
        return true;
    tally_strbuf_close(record);
    return false;
}

size_t excerpt_block_bytes(const block_record *r)
{
    size_t bytes = 0;

    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++)
        bytes += padded(r->array[i].bytes);
    return bytes;
}

/* ---- reading the blocks of a whole unit ---- */

void excerpt_source_open(excerpt_source *from, const tally_block_store *s, size_t unit)
{
    *from = (excerpt_source){store_open_cached(s, unit), -1};
    if (store_is_in_place(s, unit) && store_has_files(s, unit))
        from->input = open(s->input.units[unit].path, O_RDONLY | O_CLOEXEC);
}

void excerpt_source_close(excerpt_source *from)
{
    if (from->data >= 0) close(from->data);
    if (from->input >= 0) close(from->input);
    *from = (excerpt_source){-1, -1};
}

bool excerpt_source_read(const excerpt_source *from, const block_record *r, char *to)
{
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++) {
        const size_t bytes = r->array[i].bytes;
        const int file = r->in_place >> i & 1 ? from->input : from->data;

        for (size_t done = 0; done < bytes;) {
            const ssize_t n = pread(file, to + done, bytes - done,
                                    (off_t)(r->array[i].offset + done));

            if (n <= 0) return false;
            done += (size_t)n;
        }
        memset(to + bytes, 0, padded(bytes) - bytes);
        to += padded(bytes);
    }
    return true;
}

/* ---- writing ---- */

void excerpt_discard(excerpt_writer *w)
{
    if (w->record.n) tally_cache_discard(&w->file);
    tally_strbuf_close(&w->record);
}

tally_status excerpt_begin(excerpt_writer *w, tally_block_store *s, size_t unit)
{
    const unit_record *whole = s->unit[unit].record.at;
    const size_t bytes = record_bytes(whole);
    const uint64_t hash = hash_record(s, unit);
    TALLY_SCOPED_STRBUF record = {0};

    excerpt_discard(w);
    char *at = tally_strbuf_extend(&record, bytes);

    TALLY_TRY(tally_strbuf_status(&record));
    memset(at, 0, bytes);
    *(unit_record *)record.at = (unit_record){
        .size = bytes, .summary_bytes = sizeof hash, .blocks = whole->blocks};
    memcpy(at + bytes - sizeof hash, &hash, sizeof hash);
    TALLY_TRY(tally_cache_create(&w->file, &s->cache, s->key[excerpt_of(s, unit)]));
    w->whole = whole;
    w->record = record;
    record = (tally_strbuf){0};
    return TALLY_OK;
}

tally_status excerpt_add(excerpt_writer *w, size_t block, const char *bytes)
{
    const block_record *original = &w->whole->block[block];
    unit_record *record = w->record.at;
    block_record *r = &record->block[block];

    *r = (block_record){.rows = original->rows, .offset = record->data_bytes};
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++) {
        r->array[i].offset = r->offset + r->bytes;
        r->array[i].bytes = original->array[i].bytes;
        r->bytes += padded(r->array[i].bytes);
    }
    r->checksum = XXH3_64bits(bytes, r->bytes);
    if (!original->in_place && r->checksum != original->checksum)
        return TALLY_FAIL(FILE, "a block from another host is damaged");
    record->data_bytes += r->bytes;
    return tally_cache_write(&w->file, bytes, r->bytes);
}

tally_status excerpt_commit(excerpt_writer *w)
{
    const tally_status status =
        tally_cache_commit(&w->file, tally_strbuf_text(&w->record));

    tally_strbuf_close(&w->record);
    return status;
}
