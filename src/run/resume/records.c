/* records.c — the metrics and the manifest of a run, among the disks of a job.
 *
 * Only rank 0 writes metrics.  So each disk has those of the jobs in which it had rank 0, and whatever
 * it has received before them. */

#include "run/resume/records.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/collective/records/text.h"
#include "comm/comm.h"
#include "comm/tags.h"
#include "run/metrics/merge.h"

#include <stdio.h>
#include <string.h>

/* text <- the file; it stays empty if there is none. */
static tally_status read_file(const char *path, tally_strbuf *text)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n = 0;
    bool exists;

    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (exists) TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &bytes, &n));
    if (n) tally_strbuf_add(text, bytes, n);
    return tally_strbuf_status(text);
}

static tally_status write_if_changed(const disks *d, const char *path,
                                     tally_passage present, tally_passage text)
{
    if (text.n == present.n && memcmp(text.at, present.at, text.n) == 0)
        return TALLY_OK;
    TALLY_TRY(tally_lock_check_launch(d->path));
    if (text.n) return tally_file_replace(path, text.at, text.n);
    remove(path);
    return TALLY_OK;
}

/* ---- the metrics ---- */

static bool reaches_further(const metrics_extent *a, const metrics_extent *b)
{
    if (!a->last || a->is_abandoned) return false;
    if (b->is_abandoned) return true;
    return a->saved != b->saved ? a->saved > b->saved : a->last > b->last;
}

int records_find_source(const metrics_extent *extents, int count)
{
    int source = 0;

    for (int disk = 1; disk < count; disk++)
        if (reaches_further(&extents[disk], &extents[source])) source = disk;
    return source;
}

static tally_status send_text(tally_comm *c, tally_passage text)
{
    TALLY_TRY(tally_send(c, 0, DISK_TASK_TAG, &text.n, sizeof text.n));
    return tally_send(c, 0, DISK_TASK_TAG, text.at, text.n);
}

/* text <- the metrics of that disk, on disk 0. */
static tally_status fetch_text(tally_comm *c, int disk, tally_passage own,
                               tally_strbuf *text)
{
    size_t n = own.n;

    if (disk) TALLY_TRY(tally_receive(c, disk, DISK_TASK_TAG, &n, sizeof n));
    char *bytes = tally_strbuf_extend(text, n);

    TALLY_TRY(tally_strbuf_status(text));
    if (disk) return tally_receive(c, disk, DISK_TASK_TAG, bytes, n);
    if (n) memcpy(bytes, own.at, n);
    return TALLY_OK;
}

/* Another branch has only the steps before the merged metrics in common with them. */
static tally_status fill_gaps(tally_strbuf *merged, tally_passage other,
                              const metrics_extent *extent)
{
    const tally_passage base = tally_strbuf_text(merged);
    const uint64_t last = extent->is_abandoned
                              ? tally_min(extent->saved, metrics_first_step(base))
                              : extent->saved;
    tally_strbuf both = {0};

    metrics_merge(&both, base, other, last);
    tally_strbuf_close(merged);
    *merged = both;
    return tally_strbuf_status(merged);
}

static tally_status collect(const disks *d, const metrics_extent *extents,
                            tally_passage own, tally_strbuf *merged)
{
    const int source = records_find_source(extents, d->count);

    TALLY_TRY(fetch_text(d->keepers, source, own, merged));
    for (int abandoned = 0; abandoned <= 1; abandoned++)
        for (int disk = 0; disk < d->count; disk++) {
            TALLY_SCOPED_STRBUF other = {0};

            if (disk == source || !extents[disk].last ||
                extents[disk].is_abandoned != abandoned)
                continue;
            TALLY_TRY(fetch_text(d->keepers, disk, own, &other));
            TALLY_TRY(fill_gaps(merged, tally_strbuf_text(&other), &extents[disk]));
        }
    return TALLY_OK;
}

tally_status records_merge_metrics(const disks *d, metrics_extent own_extent,
                                   const metrics_extent *extents)
{
    const int disk = d->keepers->rank;
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_STRBUF own = {0};
    TALLY_SCOPED_STRBUF merged = {0};

    if (disk && !own_extent.last) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", d->path));
    TALLY_TRY(read_file(path, &own));
    if (disk) return send_text(d->keepers, tally_strbuf_text(&own));
    TALLY_TRY(collect(d, extents, tally_strbuf_text(&own), &merged));
    return write_if_changed(d, path, tally_strbuf_text(&own),
                            tally_strbuf_text(&merged));
}

/* ---- the manifest ---- */

tally_status records_share_manifest(const disks *d, int source)
{
    tally_comm *c = d->keepers;
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_STRBUF own = {0};
    TALLY_SCOPED_STRBUF shared = {0};

    TALLY_TRY(tally_path(path, "%s/manifest.json", d->path));
    TALLY_TRY(read_file(path, &own));
    TALLY_TRY(comm_broadcast_text(c, source, tally_strbuf_text(&own), &shared));
    return write_if_changed(d, path, tally_strbuf_text(&own),
                            tally_strbuf_text(&shared));
}
