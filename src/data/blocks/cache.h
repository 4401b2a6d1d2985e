/* cache.h — the cache folder: its place, its size limit and its files.
 *
 *     TALLY_CACHE         the folder; default: ~/.cache/tally/blocks
 *     TALLY_CACHE_LIMIT   its largest size in bytes
 *     TALLY_CACHE_MIN     data of fewer bytes stays in memory */

#ifndef TALLY_DATA_BLOCKS_CACHE_H
#define TALLY_DATA_BLOCKS_CACHE_H

#include "base/file.h"
#include "base/strbuf.h"

#include <stdatomic.h>

/* How often a file is prepared before its repeated loss is an error. */
enum { TALLY_CACHE_ATTEMPTS = 5 };

typedef struct tally_cache {
    char folder[TALLY_PATH_MOST];
    bool is_default;
    uint64_t limit, min_bytes;
    _Atomic uint64_t written;  /* bytes, by this process */
    atomic_bool has_given_way; /* with the kept files too */
    uint64_t *kept;            /* owned, sorted: keys that are not evicted */
    size_t kept_count;
    struct tally_cache *next; /* among those with such keys */
} tally_cache;

/* Reads the settings, and touches no file.  folder: NULL, or it replaces TALLY_CACHE. */
tally_status tally_cache_open(tally_cache *c, const char *folder);
void tally_cache_close(tally_cache *c);

/* Chooses the folder, and creates it except in a dry run. */
tally_status tally_cache_locate(tally_cache *c);

/* This process evicts none of these files until c is closed.  Call it once. */
tally_status tally_cache_keep(tally_cache *c, const uint64_t *keys, size_t count);

/* Evicts expired files, and the least recently used ones while the folder is above its limit
 * or the disk nearly full.  Returns TALLY_FILE if `bytes` more do not fit then. */
tally_status tally_cache_reserve(const tally_cache *c, uint64_t bytes);

/* After a failure of the cache: whether it has lacked space, and has evicted files that this process
 * does not use.  Keeps the thread's error. */
bool tally_cache_evict(const tally_cache *c, tally_status status);

/* From now on the cache gives way to this process's other writes (base/system/space.h). */
void tally_cache_enable_eviction(void);

/* A file has data, which its reader verifies, and then a record with a checksum. */
typedef struct tally_cache_file {
    tally_cache *cache;
    uint64_t key;
    int descriptor;
    char temporary[TALLY_PATH_MOST];
} tally_cache_file;

/* A file that was created is either committed or discarded. */
tally_status tally_cache_create(tally_cache_file *f, tally_cache *c, uint64_t key);
tally_status tally_cache_write(tally_cache_file *f, const void *bytes, size_t n);
tally_status tally_cache_commit(tally_cache_file *f, tally_passage record);
void tally_cache_discard(tally_cache_file *f);

/* Writes a file without data, if it can. */
void tally_cache_save(tally_cache *c, uint64_t key, tally_passage record);

/* Writes a message to a file of the default cache, and path <- its name; false if it cannot. */
bool tally_cache_save_error(const char *text, char path[TALLY_PATH_MOST]);

/* Replaces *record by that of a file; false if that is missing or damaged.  descriptor:
 * NULL, or it receives the open file. */
bool tally_cache_load(const tally_cache *c, uint64_t key, tally_strbuf *record,
                      int *descriptor);

bool tally_cache_has(const tally_cache *c, uint64_t key);
bool tally_cache_remove(const tally_cache *c, uint64_t key);

#endif
