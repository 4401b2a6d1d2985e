/* internal.h — what the files of the block store share. */

#ifndef TALLY_DATA_BLOCKS_INTERNAL_H
#define TALLY_DATA_BLOCKS_INTERNAL_H

#include "base/allocation.h"
#include "base/status.h"
#include "base/system/mapped_files.h"
#include "data/blocks/cache.h"
#include "data/blocks/store.h"
#include "data/io/shared_array.h"

#include <pthread.h>

enum { STORE_ALIGNMENT = 64 };

/* Offsets count from the start of the unit's data, or of its input file. */
typedef struct block_record {
    uint64_t rows, offset, bytes, checksum;
    uint64_t in_place; /* a bit for each array */

    struct {
        uint64_t offset, bytes;
    } array[TALLY_BLOCK_ARRAYS];
} block_record;

/* Describes a unit in its cache file, in the index and in messages.  The summary follows the
 * blocks, padded to 8 bytes. */
typedef struct unit_record {
    uint64_t size; /* of all this */
    uint64_t data_bytes, summary_bytes, blocks;
    block_record block[];
} unit_record;

typedef struct store_mapping {
    char *at;
    size_t bytes;
} store_mapping;

/* A unit of this host's input. */
typedef struct unit_state {
    tally_strbuf record;  /* a unit_record; empty: not known yet */
    store_mapping memory; /* its data, if this process holds that in memory */
    char *data;  /* there, in shared memory or in a cache file; NULL: not mapped */
    char *input; /* the mapped input file, for arrays in place */
    size_t input_bytes;
    bool is_file;
    bool is_new; /* this process has written its cache file */
} unit_state;

typedef struct block_state {
    tally_block_array array[TALLY_BLOCK_ARRAYS];
    uint8_t mapped;    /* a bit for each array that lies in a file */
    atomic_bool ready; /* verified; the fields above are then constant */
    bool queued;
} block_state;

typedef struct read_ahead {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    pthread_t thread;
    bool started, stop;
    size_t *queue; /* a ring, with each block at most once */
    size_t head, tail;
} read_ahead;

struct tally_block_store {
    tally_arena arena;
    tally_store_input input;
    uint64_t *key;    /* of each unit's file, of the index's, and of each excerpt's */
    unit_state *unit; /* at the same places */
    tally_cache cache;
    uint64_t replay_name; /* of the index */
    tally_shared_array shared;
    bool is_private;          /* hosts.h */
    bool fits_memory;         /* so a lost file need not be written again */
    bool may_skip_cache;      /* it fits, and the user has not asked for the cache */
    atomic_bool cache_failed; /* units are built in memory, for this reason: */
    tally_error cache_error;
    _Atomic uint64_t allocated;

    tally_store_index index;
    tally_strbuf unit_infos, block_infos;
    block_state *block;
    size_t *block_near; /* the block of row i << shift */
    int shift;

    pthread_mutex_t lock; /* for the first use of a block */
    void *workspace;      /* for units that are built on demand */
    size_t next_unit;     /* the first that this workspace can build */
    read_ahead ahead;
};

/* unit.c: builds a unit into the cache or into memory.  If its record is known, the result
 * must match it. */
tally_status store_build_unit(tally_block_store *s, size_t unit, void **workspace);
void store_close_workspace(const tally_block_store *s, void **workspace);
tally_status store_check_copied(const tally_block_store *s, size_t unit);
bool store_has_files(const tally_block_store *s, size_t unit); /* and no placeholders */
bool store_is_in_place(const tally_block_store *s, size_t unit); /* some array is */
void store_unmap(store_mapping *m);
/* Returns the unit's cache file, or -1 if that is missing or has another record. */
int store_open_cached(const tally_block_store *s, size_t unit);
/* Reads a unit again, and fails if it differs from its record. */
tally_status store_verify_unit(tally_block_store *s, size_t unit);
tally_status store_input_changed(const tally_block_store *s, size_t unit);

/* build.c: builds those of the units that the cache lacks, on all threads.  *failed <- the
 * first unit that has failed. */
tally_status store_build_units(tally_block_store *s, const size_t *units, size_t count,
                               size_t *failed);
bool store_is_built(const tally_block_store *s, size_t unit);

/* index.c: the records of this host's units, in one cache file. */
bool store_load_index(tally_block_store *s);
/* Records them for replay.h, and may save that file. */
tally_status store_save_index(tally_block_store *s, bool to_cache);

/* index.c: appends a unit; `info` has its path, input, lane and host. */
void store_index_add(tally_block_store *s, const unit_record *record,
                     tally_unit_info info);
tally_status store_index_finish(tally_block_store *s);

/* copies.c: *differ <- whether the hosts' input files were found to differ.  Collective. */
tally_status store_compare_copies(const tally_block_store *s, uint64_t topic,
                                  bool *differ);

/* prepare.c: fills the index.  Collective. */
tally_status store_prepare(tally_block_store *s);

/* read.c */
void store_stop_reading(tally_block_store *s);

/* ---- mappings.c: the files that stores map, and their repair when one is lost ---- */

/* *at <- a mapping as m describes it, without an address, which lasts until its owner's are
 * removed.  Closes the file. */
tally_status store_map_file(file_mapping m, int file, char **at);

/* For m.restore: these replace the mapping by one of a file, which is closed, or by a copy. */
tally_status store_remap_file(char *at, size_t bytes, int file);
tally_status store_remap_copy(char *at, size_t bytes, const char *from);

#endif
