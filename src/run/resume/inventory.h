/* inventory.h — what each disk holds of a run, and the newest checkpoint that they hold
 * completely between them.  Everything here is local. */

#ifndef TALLY_RUN_RESUME_INVENTORY_H
#define TALLY_RUN_RESUME_INVENTORY_H

#include "tally/status.h"

#include <stdint.h>

/* folders[INVENTORY_BEST] is OUT/best; the others are the newest checkpoints. */
enum { INVENTORY_BEST, INVENTORY_FOLDERS = 5, INVENTORY_MAX_FILES = 5 * 4096 };

/* In place of the number of a file. */
enum { INVENTORY_MANIFEST = INVENTORY_MAX_FILES };

typedef struct held_folder {
    uint64_t id; /* the checksum of its manifest; 0: there is no such folder */
    uint64_t job, step, files;
    uint8_t intact[INVENTORY_MAX_FILES / 8]; /* a bit for each file of the manifest */
    /* A bit for each file that is one rank's private file. */
    uint8_t of_rank[INVENTORY_MAX_FILES / 8];
} held_folder;

typedef struct inventory {
    uint64_t max_step;      /* later checkpoints are left out */
    uint64_t newest_step;   /* also of a checkpoint without a manifest; 0: none */
    uint64_t unlisted_step; /* of the newest checkpoint that did not fit; 0: none */
    uint64_t
        unreadable_step; /* of the newest one of which a file has given an I/O error */
    bool has_foreign_best, has_foreign_model; /* see rewind/location.h */
    bool is_stale; /* the disk's files do not count; the caller sets it */
    held_folder folders[INVENTORY_FOLDERS];
} inventory;

/* *last <- the step of the last line of the metrics; 0: there are none. */
tally_status inventory_metrics_step(const char *out, uint64_t *last);

/* Leaves out the checkpoints after max_step. */
tally_status inventory_take(inventory *v, const char *out, uint64_t max_step);

/* The disk's copy of this checkpoint, or of this OUT/best; NULL if it has none. */
const held_folder *inventory_find(const inventory *v, uint64_t id, bool best);

/* Whether the folder, which may be NULL, has file i. */
bool inventory_has(const held_folder *folder, uint64_t i);

/* A disk that has file i of this checkpoint or OUT/best; -1 if none has.  The search begins at
 * disk `first`, and wraps around. */
int inventory_holder(const inventory *all, int disks, uint64_t id, bool best,
                     uint64_t i, int first);

/* The first file of the checkpoint or OUT/best that no disk has; folder->files if there is none.  With
 * may_lack, the ranks' private files are passed over. */
uint64_t inventory_find_missing(const inventory *all, int disks,
                                const held_folder *folder, bool best, bool may_lack);

/* The newest checkpoint or OUT/best up to max_step of which each file is on some disk;
 * NULL if there is none.  With may_lack, the ranks' private files need not be. */
const held_folder *inventory_choose(const inventory *all, int disks, bool best,
                                    uint64_t max_step, bool may_lack);

#endif
