/* comparison.c — whether the disks of a job hold the same state of a run, in one all-reduce. */

#include "run/resume/comparison.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/system/directory.h"
#include "comm/collective/reduce.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"
#include "run/resume/inventory.h"

#include <xxhash.h>

/* The ranks take the maximum of each field.  A value's complement gives its minimum. */
typedef struct summary {
    uint64_t hash, hash_complement, run, run_complement;
    uint64_t metrics_step, first_metrics_step; /* up to the newest checkpoint */
    uint64_t is_checkpoint;
} summary;

static const uint64_t value_mask = INT64_MAX;

/* 0 if it cannot be read. */
static uint64_t hash_manifest(const char *folder)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;

    if (tally_path(path, "%s/manifest.json", folder) ||
        tally_file_read(path, SIZE_MAX / 2, &text, &n))
        return 0;
    return XXH3_64bits(text, n);
}

/* Its manifest, and which of the files that all ranks read are there. */
static uint64_t hash_checkpoint(const char *path, uint64_t seed)
{
    TALLY_SCOPED_MANIFEST m = {0};

    if (tally_manifest_read(&m, path)) return seed;
    for (size_t i = 0; i < m.count; i++)
        seed += !m.files[i].readers && tally_exists_in(path, m.files[i].name);
    return XXH3_64bits_withSeed(&m.xxh3, sizeof m.xxh3, seed);
}

/* What cannot be read counts as missing here; whoever needs it reports the error. */
static summary summarize(const tally_comm *c, const char *folder, uint64_t step)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    json_auto_t *description = NULL;
    tally_status looked = TALLY_OK;
    summary s = {.is_checkpoint = location_is_checkpoint(folder, &looked)};
    size_t count = 0;

    if (!step && !tally_checkpoint_list(folder, &steps, &count) && count)
        step = steps[0];
    s.hash = hash_manifest(folder);
    if (!tally_checkpoint_path(path, folder, step, ""))
        s.hash = hash_checkpoint(path, s.hash);
    if (!tally_path(path, "%s/best", folder)) s.hash = hash_checkpoint(path, s.hash);
    s.hash &= value_mask;
    s.hash_complement = value_mask - s.hash;
    if (!tally_description_find(&description, folder))
        s.run = tally_description_run(description) & value_mask;
    s.run_complement = s.run ? value_mask - s.run : 0;
    if (!inventory_metrics_step(folder, &s.metrics_step))
        s.metrics_step = tally_min(s.metrics_step, step);
    s.first_metrics_step = c->rank == 0 ? s.metrics_step : 0;
    tally_error_clear();
    return s;
}

tally_status comparison_of_disks(tally_comm *c, const char *folder, uint64_t step,
                                 bool is_dry, bool *differ)
{
    const summary own = summarize(c, folder, step);
    summary all = own;

    *differ = false;
    TALLY_TRY(tally_all_reduce_once(c, &all, sizeof all / sizeof(uint64_t), TALLY_INT64,
                                    TALLY_LARGEST));
    if (all.is_checkpoint) return TALLY_OK;
    if (all.run && all.run != value_mask - all.run_complement)
        return tally_agree(
            c,
            own.run && own.run != all.run
                ? TALLY_FAIL(FILE,
                             "%s holds a different run on this host than on another: "
                             "move the one away that is not to be resumed",
                             folder)
                : TALLY_OK);
    *differ = all.hash != value_mask - all.hash_complement ||
              (!is_dry && all.first_metrics_step < all.metrics_step);
    if (!*differ || !is_dry) return TALLY_OK;
    return tally_agree(
        c, TALLY_FAIL(FILE,
                      "the hosts hold different states of %s, and a dry run copies "
                      "no files; make the dry run on the host with the newest one",
                      folder));
}
