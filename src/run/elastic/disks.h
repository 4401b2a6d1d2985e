/* disks.h — the disks of a job, and which of them keep a file of a checkpoint.
 *
 * Ranks that see the same run folder share a disk.  Disks are numbered in the order of
 * their lowest ranks, their keepers.  A file is kept on the disks of the ranks that load
 * it, and if that is a single disk, also on a second one, if possible at another site. */

#ifndef TALLY_RUN_ELASTIC_DISKS_H
#define TALLY_RUN_ELASTIC_DISKS_H

#include "run/checkpoint/checkpoint.h"

typedef struct disks {
    char path[TALLY_PATH_MOST]; /* of the run folder */
    tally_comm *comm;           /* borrowed: all ranks */
    tally_comm *keepers;        /* owned: one rank per disk; NULL on the other ranks */
    int *of_rank;               /* owned */
    int *second; /* owned: for each disk, the one with the second copy of its files */
    int count;
    int of_first_host;     /* the disk of the job's rank 0 */
    bool may_lose_private; /* the ranks' private files get no copies during training */
} disks;

/* Close it after a failure too.  Collective over the ranks of the folder. */
tally_status disks_open(disks *d, const tally_folder *folder);
void disks_close(disks *d);

/* Numbers the disks by c, which has the same ranks in another order.  Collective. */
tally_status disks_reorder(disks *d, tally_comm *c);

/* second[i] <- the choice of disk i, if only the first `count` disks take part.  Local. */
tally_status disks_choose_second(const disks *d, int count, int *second);

/* Seconds per byte of a copy while all disks send. */
double disks_byte_seconds(const disks *d);

/* members[i], the site of disk i, <- the disk with its second copy: the k-th of a site chooses the k-th
 * of the next site, modulo its size.  With one site, each chooses the next disk. */
tally_status disks_pair_sites(int *members, int count);

/* How many disks the ranks below `ranks` have. */
int disks_of_first(const disks *d, int ranks);

/* The disk of all ranks that load this file, or -1 if they have several. */
int disks_only_home(const disks *d, const tally_listed *file);

bool disks_keeps(const disks *d, int disk, const tally_listed *file);

/* folder <- the path of a checkpoint below the run folder. */
void disks_checkpoint_folder(char folder[64], uint64_t step);

#endif
