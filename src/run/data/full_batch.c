/* full_batch.c — warns, before large data is read, that the trainer holds all of it.
 *
 * File sizes only suggest the size in memory.  The memory plan refuses the run once the samples
 * have been counted. */

#include "base/system/memory.h"
#include "plan/request/settings.h"
#include "run/dataset.h"
#include "train/common/observer.h"

#include <fts.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

/* The fraction of the memory from which files count as large: compressed files expand, and each
 * layer keeps its values for each sample. */
static const double large_fraction = 1.0 / 16;

/* The size of a file, a folder or a pattern. */
static double count_bytes(const char *pattern)
{
    __attribute__((cleanup(globfree))) glob_t matches = {0};
    FTS *walk = glob(pattern, GLOB_NOCHECK, NULL, &matches)
                    ? NULL
                    : fts_open(matches.gl_pathv, FTS_LOGICAL, NULL);
    double bytes = 0;

    if (!walk) return 0;
    for (const FTSENT *e; (e = fts_read(walk));)
        if (e->fts_info == FTS_F) bytes += (double)e->fts_statp->st_size;
    fts_close(walk);
    return bytes;
}

void run_warn_of_full_batch(const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;
    const tally_choice *data = tally_selection_option(s, "data");
    double bytes = 0;

    if (run->comm->rank != 0 || run->like || !data->member ||
        !tally_selection_has(s, "full_batch"))
        return;
    for (const tally_option *o = data->member->options; o && o->name; o++) {
        const char *path = NULL;

        if (o->kind == TALLY_TEXT &&
            tally_config_field_is_of(o->name, "train dir file"))
            memcpy(&path, (const char *)data->keys + o->offset, sizeof path);
        if (path) bytes += count_bytes(path);
    }
    const double memory = (double)tally_memory_limit();

    if (bytes > large_fraction * memory)
        run_warn(
            run,
            "ADMM needs all samples in memory, with their activations in each layer; the data files have %.3g GB, and this host %.3g GB of memory; --strategy allreduce reads them block by block",
            1e-9 * bytes, 1e-9 * memory);
}
