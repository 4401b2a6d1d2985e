/* journal.c — what the fetches of one job have written on the launching host. */

#include "cli/sync/fetch/journal.h"

#include <string.h>

tally_status journal_read(sync_journal *j, const sync_record *r)
{
    char path[TALLY_PATH_MOST];
    bool exists;

    TALLY_TRY(tally_path(path, "%s/versions", r->path));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(manifest_read(&j->versions, path));
    TALLY_TRY(tally_path(path, "%s/written", r->path));
    return manifest_read(&j->written, path);
}

tally_status journal_write(const sync_journal *j, const sync_record *r)
{
    char path[TALLY_PATH_MOST];

    if (!j->versions.count) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/written", r->path));
    TALLY_TRY(manifest_write(&j->written, path));
    TALLY_TRY(tally_path(path, "%s/versions", r->path));
    return manifest_write(&j->versions, path);
}

void journal_close(sync_journal *j)
{
    manifest_close(&j->written);
    manifest_close(&j->versions);
}

tally_status journal_set_version(sync_journal *j, const char *path, const char *version)
{
    return manifest_put(
        &j->versions,
        &(sync_entry){.path = path, .target = version, .type = SYNC_LINK});
}

/* A conflict becomes the current version only if it continues that version. */
tally_status journal_add(sync_journal *j, const sync_entry *e, const sync_entry *base,
                         uint64_t disk, const char *path)
{
    const sync_entry *version = manifest_find(&j->versions, e->path),
                     *earlier = manifest_find(&j->written, path);
    sync_entry written = *e;

    if (!version || strcmp(path, e->path) == 0 ||
        entry_equals(base, manifest_find(&j->written, version->target)))
        TALLY_TRY(journal_set_version(j, e->path, path));
    /* A change of mode leaves the user's content, which needs a lasting backup. */
    if (entry_equals(e, base) && strcmp(path, e->path) == 0) return TALLY_OK;
    written.path = path;
    written.stamp = disk;
    return entry_equals(e, earlier) ? TALLY_OK : manifest_put(&j->written, &written);
}
