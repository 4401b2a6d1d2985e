/* disks.c — the disks of a job, and which of them keep a file of a checkpoint. */

#include "run/elastic/disks.h"

#include "comm/collective/blocking.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status disks_open(disks *d, const tally_folder *folder)
{
    tally_comm *c = folder->comm;
    const bool keeps = tally_folder_is_keeper(folder);

    *d = (disks){.comm = c};
    TALLY_TRY(tally_path(d->path, "%s", folder->path));
    d->of_rank = calloc((size_t)c->size, sizeof *d->of_rank);
    if (!d->of_rank) return TALLY_FAIL(MEMORY, "no memory for %d ranks", c->size);
    TALLY_TRY(tally_gather_all(c, &folder->keeper, sizeof folder->keeper, d->of_rank));
    for (int r = 0; r < c->size; r++)
        d->of_rank[r] = d->of_rank[r] == r ? d->count++ : d->of_rank[d->of_rank[r]];
    TALLY_TRY(tally_comm_split(c, keeps, c->rank, &d->keepers));
    if (keeps) return TALLY_OK;
    tally_comm_close(d->keepers);
    d->keepers = NULL;
    return TALLY_OK;
}

void disks_close(disks *d)
{
    if (d->keepers) tally_comm_close(d->keepers);
    free(d->of_rank);
    d->keepers = NULL;
    d->of_rank = NULL;
}

int disks_of_first(const disks *d, int ranks)
{
    int count = 0;

    for (int r = 0; r < ranks; r++)
        if (d->of_rank[r] == count) count++;
    return count;
}

typedef struct rank_range {
    uint64_t first, end;
} rank_range;

/* The number in a file's name is that of a pipeline stage or of a rank. */
static rank_range readers_of(const disks *d, const tally_manifest *m, const char *name)
{
    const char *dash = strchr(name, '-');

    if (!dash) return (rank_range){0, (uint64_t)d->comm->size};
    const uint64_t number = strtoull(dash + 1, NULL, 10);
    const bool of_stage =
        strncmp(name, "weights-", 8) == 0 || strncmp(name, "state-", 6) == 0;
    const uint64_t each = of_stage && m->stages ? m->ranks / m->stages : 1;

    return (rank_range){number * each, (number + 1) * each};
}

/* The checkpoint may be that of a run with more ranks. */
static int disk_of(const disks *d, uint64_t rank)
{
    return d->of_rank[rank % (uint64_t)d->comm->size];
}

int disks_only_home(const disks *d, const tally_manifest *m, const char *name)
{
    const rank_range readers = readers_of(d, m, name);
    const int home = disk_of(d, readers.first);

    for (uint64_t r = readers.first; r < readers.end; r++)
        if (disk_of(d, r) != home) return -1;
    return home;
}

bool disks_keeps(const disks *d, int disk, const tally_manifest *m, const char *name)
{
    const rank_range readers = readers_of(d, m, name);
    const int home = disks_only_home(d, m, name);

    for (uint64_t r = readers.first; r < readers.end; r++)
        if (disk_of(d, r) == disk) return true;
    return home >= 0 && disk == (home + 1) % d->count;
}

void disks_checkpoint_folder(char folder[64], uint64_t step)
{
    snprintf(folder, 64, "checkpoints/step-%012" PRIu64, step);
}
