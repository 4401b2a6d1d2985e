/* store.h — the block store: rows of any kind, prepared once by all ranks and threads.
 *
 * A source divides the input of one split into units, which depend on the files alone, and
 * gives a function that turns a unit into blocks of rows and a summary.  After
 * tally_block_store_open every rank has the summaries of its input, to merge in unit order, and can read any
 * of its rows.  A block that is missing or damaged is built again when it is read.
 *
 * Small data stays in memory, once per host.  Other data is mapped from the cache folder,
 * where the next start finds it. */

#ifndef TALLY_DATA_BLOCKS_STORE_H
#define TALLY_DATA_BLOCKS_STORE_H

#include "base/strbuf.h"

#include <sys/stat.h>

enum { TALLY_BLOCK_ARRAYS = 4 };

typedef struct tally_block_store tally_block_store;
typedef struct tally_unit_writer tally_unit_writer;

/* ---- preparation ---- */

/* A range of lines, a compressed file, a row group, a tar shard or a group of images. */
typedef struct tally_unit {
    const char *path; /* for messages and for arrays in place; may be NULL */
    uint64_t offset;  /* or another number that tells the units of a file apart */
    uint64_t bytes;   /* of input: the unit's share of the work */
    uint64_t stamp;   /* changes with the input; see tally_unit_of_file */
} tally_unit;

/* A hash of a file's size and times. */
uint64_t tally_file_stamp(const struct stat *info);

/* *unit <- a whole file, stamped with its real path, size and times.  Borrows path. */
tally_status tally_unit_of_file(tally_unit *unit, const char *path);

/* Sizes to aim at, for a split of `total` bytes: of a unit's input, and of a block.  The
 * sample order of stored runs depends on them. */
size_t tally_unit_bytes(uint64_t total);
size_t tally_block_bytes(uint64_t total);

typedef struct tally_store_input {
    const char *kind; /* with the version of its layout, such as "table 1" */
    /* settings: a hash of all else that `build` depends on; no paths or times. */
    uint64_t settings;
    const tally_unit *units; /* copied, with their paths */
    size_t count;            /* may be 0 */
    uint64_t bytes;          /* estimated size of all blocks; 0: that of the input */

    /* Builds units[unit], always to the same bytes (clear the padding of structs).  Runs on
     * several threads at once, and at any time until the store is closed.  The workspace
     * starts zeroed and is kept between the calls of one thread, for a decoder or a child
     * process.  A thread gets its units in rising order.  It must not use team.h. */
    tally_status (*build)(void *context, size_t unit, void *workspace,
                          tally_unit_writer *w);
    size_t workspace_bytes;                   /* 0: the workspace is NULL */
    void (*close_workspace)(void *workspace); /* releases its contents; may be NULL */
    void *context;                            /* must outlive the store */

    /* For units of several files: path <- file i of a unit; false after the last.  May be NULL. */
    bool (*file)(void *context, size_t unit, size_t i, char *path);

    int max_threads;     /* 0: those of the rank; 1: calls of `build` never overlap */
    bool transient;      /* the input has no stamp, as a pipe: it stays in memory */
    bool persistent;     /* costly to build: cached on disk even if it is small */
    bool only_summaries; /* no blocks: cached even if small, unless the cache fails */
    const char *folder;  /* NULL: the cache folder of the settings */
} tally_store_input;

typedef struct tally_block_array {
    const void *at; /* when read: aligned to 64 bytes, unless it is in place */
    size_t bytes;
    bool in_place;   /* not copied: the bytes lie in the unit's file, */
    uint64_t offset; /* here */
} tally_block_array;

/* Appends a block of up to TALLY_BLOCK_ARRAYS arrays, such as values, offsets and labels.
 * A unit may have any number of blocks.  A block without rows is left out. */
tally_status tally_unit_add_block(tally_unit_writer *w, size_t rows,
                                  const tally_block_array *arrays, size_t count);

/* The unit's summary, to append to; the store checks its status.  It is read at each start,
 * so it should be small.  With local shards it stays on its host; see hosts.h. */
tally_strbuf *tally_unit_summary(tally_unit_writer *w);

/* Collective over the group of this thread (group.h), if there is one.  Fails as the first
 * unit that fails, on all ranks.  *store is NULL after a failure. */
tally_status tally_block_store_open(tally_block_store **store,
                                    const tally_store_input *input);
void tally_block_store_close(tally_block_store *store); /* local; NULL is allowed */

/* ---- the index ---- */

typedef struct tally_unit_info {
    tally_passage summary; /* aligned to 8 bytes; empty for another host's */
    const char *path;      /* NULL also for another host's */
    uint64_t first_row, rows;
    size_t first_block, blocks;
    size_t input; /* its place in tally_store_input.units; SIZE_MAX: another host's */
    int lane;     /* lanes.h */
    int host;     /* with local shards, the only host that can read it; otherwise -1 */
} tally_unit_info;

typedef struct tally_block_info {
    uint64_t first_row, rows, bytes;
    size_t unit;
} tally_block_info;

/* With local shards it has the units of all hosts, in host order. */
typedef struct tally_store_index {
    const tally_unit_info *unit;
    const tally_block_info *block;
    size_t units, blocks;
    size_t first_own, own_units; /* the units of this host's input */
    uint64_t rows, bytes;
    uint64_t hash;      /* of all summaries and blocks, without the arrays in place */
    bool on_disk;       /* false: small data, of which reading all rows is cheap */
    const char *folder; /* of the cache, if on_disk */
} tally_store_index;

const tally_store_index *tally_store_index_of(const tally_block_store *store);

/* path, of TALLY_PATH_MOST bytes, <- file i of a unit of the input; false after the last. */
bool tally_store_unit_file(const tally_block_store *store, size_t unit, size_t i,
                           char *path);

/* ---- reading: local and thread-safe ---- */

/* A place in a block, whose arrays last until the store is closed.  Starts as {0}. */
typedef struct tally_cursor {
    const tally_block_array *array; /* the block's, as they were added */
    size_t row, rows;               /* the place in the block, and the block's rows */
    size_t block, unit;
} tally_cursor;

/* Moves to a row below index.rows, or to the start of a block.  Takes no lock if the block
 * has been read before.  Fails if it must be built again and the input has changed. */
tally_status tally_store_seek(tally_block_store *store, uint64_t row, tally_cursor *c);
tally_status tally_store_seek_block(tally_block_store *store, size_t block,
                                    tally_cursor *c);

/* Gets those of these blocks that this host lacks, from the ranks that prepare them or else by
 * building them.  Adds the bytes that all hosts have exchanged to *exchanged.  Nobody may read
 * meanwhile.  Collective over the group of this thread. */
tally_status tally_store_complete(tally_block_store *store, const size_t *blocks,
                                  size_t count, uint64_t *exchanged);

/* Whether this host can read a block without building it. */
bool tally_store_has_block(const tally_block_store *store, size_t block);

/* rank[i] <- which of `ranks` prepares unit i of the input, and sends its blocks. */
tally_status tally_store_list_senders(const tally_block_store *store, int ranks,
                                      int *rank);

/* Hints that return at once.  The first has a background thread read the block, or build
 * it, in the order of the calls.  The second gives up the block's memory. */
void tally_store_will_need(tally_block_store *store, size_t block);
void tally_store_done_with(tally_block_store *store, size_t block);

#endif
