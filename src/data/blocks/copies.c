/* copies.c — compares the hosts' copies of the input, before they divide its units.
 *
 * Nothing is read if the stamps are the same, as on one file system, or if --sync has made the copies.
 * Otherwise the first rank of each host hashes its copy, within the bound of files/digest.h. */

#include "base/mirror.h"
#include "data/blocks/group.h"
#include "data/blocks/internal.h"
#include "data/files/digest.h"
#include "data/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* Adds the sizes of the files to scan->total, or else hashes them.  False if this host lacks a file. */
static bool scan_files(const tally_block_store *s, tally_copy_scan *scan,
                       uint64_t *hash)
{
    char path[TALLY_PATH_MOST], previous[TALLY_PATH_MOST] = "";
    struct stat info;

    for (size_t unit = 0; unit < s->input.count; unit++)
        for (size_t i = 0; tally_store_unit_file(s, unit, i, path); i++) {
            if (strcmp(path, previous) == 0) continue;
            if (stat(path, &info) != 0 || !S_ISREG(info.st_mode)) return false;
            memcpy(previous, path, strlen(path) + 1);
            tally_progress_advance();
            if (!hash) {
                scan->total += (uint64_t)info.st_size;
                continue;
            }
            const uint64_t digest =
                tally_copy_scan_next(scan, path, (uint64_t)info.st_size);

            *hash = XXH3_64bits_withSeed(&digest, sizeof digest, *hash);
        }
    return true;
}

/* own: NULL on a rank that has no hash to compare. */
static tally_status compare(const char *what, uint64_t topic, const uint64_t *own,
                            bool *differ)
{
    TALLY_SCOPED_GATHERED all = {0};
    const char *first = NULL;

    TALLY_TRY(tally_group_gather_on(
        what, topic, TALLY_PER_JOB,
        (tally_passage){own ? (const char *)own : "", own ? sizeof *own : 0}, &all));
    *differ = false;
    for (int r = 0; r < tally_group_get()->size; r++) {
        if (!all.of[r].n) continue;
        if (!first) first = all.of[r].at;
        if (memcmp(first, all.of[r].at, sizeof *own) != 0) *differ = true;
    }
    return TALLY_OK;
}

tally_status store_compare_copies(const tally_block_store *s, uint64_t topic,
                                  bool *differ)
{
    tally_copy_scan scan = {0};
    uint64_t hash = 0;
    bool some_are_synced = false;
    int place;

    TALLY_TRY(compare("stamps", topic, &s->key[s->input.count], differ));
    if (!*differ) return TALLY_OK;
    /* The launching host has the originals, and lacks the variable. */
    TALLY_TRY(compare("synced", topic, &(uint64_t){getenv(TALLY_SYNC_ROOT) != NULL},
                      &some_are_synced));
    tally_group_host_ranks(&place);
    const bool reads = place == 0 && !some_are_synced && !getenv(TALLY_SYNC_ROOT) &&
                       scan_files(s, &scan, NULL) && scan_files(s, &scan, &hash);

    return compare("content", topic, reads ? &hash : NULL, differ);
}
