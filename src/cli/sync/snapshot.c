/* snapshot.c — fixes the content of a job's files at its start.
 *
 * A host verifies each file by the hash taken here, so it never runs with a later version.  To keep
 * an edit from failing the copy, files that are being worked on are set aside first.  So are all
 * small files of an elastic job, whose hosts may join days later. */

#include "base/system/clock.h"
#include "cli/sync/job.h"
#include "tools/console/words.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    RECENT_SECONDS = 300,
    CLOCK_RESOLUTION_SECONDS = 2, /* of any file system */
    PROGRESS_SECONDS = 5,
    MAX_COPIED_FILE_BYTES = 64 << 20,
    MAX_COPIED_BYTES = 1 << 30,
    MAX_UNUSED_HASHES = 1 << 20
};

typedef struct snapshot {
    const char *folder; /* of the job's record; NULL: nothing is copied */
    bool copies_all;
    uint64_t copied_bytes;
    /* known: the hashes of earlier launches, valid while the stamp is the same. */
    sync_manifest known;
    bool has_new_hashes;
} snapshot;

static tally_status copy_and_hash(snapshot *s, sync_entry *e)
{
    char temporary[TALLY_PATH_MOST], object[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(temporary, "%s/objects/new", s->folder));
    TALLY_TRY(disk_copy(e->path, temporary));
    e->bytes = UINT64_MAX;
    TALLY_TRY(disk_hash(temporary, e));
    TALLY_TRY(tally_path(object, "%s/objects/%s", s->folder, e->hash));
    s->copied_bytes += e->bytes;
    return rename(temporary, object) == 0 ? TALLY_OK : disk_failure("write", object);
}

/* A file that has vanished since it was listed gets no hash. */
static tally_status take_file(snapshot *s, sync_entry *e)
{
    const sync_entry *known = manifest_find(&s->known, e->path);
    struct stat info;

    if (stat(e->path, &info) != 0)
        return errno == ENOENT ? TALLY_OK : disk_failure("read", e->path);
    const time_t age = time(NULL) - info.st_ctime;

    if (s->folder && (s->copies_all || age < RECENT_SECONDS) &&
        e->bytes <= MAX_COPIED_FILE_BYTES && s->copied_bytes < MAX_COPIED_BYTES &&
        !copy_and_hash(s, e))
        return TALLY_OK;
    if (known && known->stamp == e->stamp) {
        memcpy(e->hash, known->hash, sizeof e->hash);
        return TALLY_OK;
    }
    e->bytes = (uint64_t)info.st_size;
    TALLY_TRY(disk_hash(e->path, e));
    if (age <= CLOCK_RESOLUTION_SECONDS) return TALLY_OK;
    s->has_new_hashes = true;
    return manifest_put(&s->known, e);
}

static tally_status take_files(snapshot *s, sync_manifest *m)
{
    char a[CLI_QUANTITY_MOST], b[CLI_QUANTITY_MOST];
    double reported = tally_monotonic_seconds(), bytes = 0;

    EACH_ENTRY(e, m)
    {
        if (e->type != SYNC_FILE) continue;
        TALLY_TRY(take_file(s, e));
        if (!*e->hash) e->type = SYNC_ABSENT;
        bytes += (double)e->bytes;
        if (tally_monotonic_seconds() - reported < PROGRESS_SECONDS) continue;
        reported = tally_monotonic_seconds();
        sync_say("hashing the input files: %s of %s", cli_words_bytes(bytes, a),
                 cli_words_bytes((double)manifest_bytes(m), b));
    }
    return TALLY_OK;
}

/* place: the folder under whose name the hashes are kept. */
static tally_status take(snapshot s, sync_manifest *m, const char *place)
{
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST], key[17];

    TALLY_TRY(sync_local_folder("hashes", folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, sync_key(place, false, key)));
    if (manifest_read(&s.known, path) || s.known.count > m->count + MAX_UNUSED_HASHES)
        manifest_close(&s.known);
    const tally_status status = take_files(&s, m);

    if (!status && s.has_new_hashes && manifest_write(&s.known, path))
        tally_error_clear();
    manifest_close(&s.known);
    return status;
}

tally_status sync_snapshot_installation(sync_installation *in)
{
    uint64_t hash = 0;
    char key[17];

    TALLY_TRY(take((snapshot){0}, &in->files.manifest, in->base));
    EACH_ENTRY(e, &in->files.manifest)
    {
        hash = XXH3_64bits_withSeed(e->path, strlen(e->path), hash);
        hash = XXH3_64bits_withSeed(e->hash, strlen(e->hash), hash);
    }
    snprintf(in->name, sizeof in->name, "%s-%016" PRIx64,
             sync_key(in->base, false, key), hash);
    return TALLY_OK;
}

tally_status sync_snapshot_inputs(sync_job *job)
{
    char objects[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(objects, "%s/objects", job->record.path));
    TALLY_TRY(tally_directory_make(objects));
    return take((snapshot){.folder = job->record.path,
                           .copies_all = job->plan->request->elastic},
                &job->inputs.files.manifest, job->directory);
}

tally_status sync_snapshot_results(const sync_job *job, sync_manifest *results)
{
    char object[TALLY_PATH_MOST];
    struct stat info;

    TALLY_TRY(take((snapshot){0}, results, job->directory));
    EACH_ENTRY(e, results)
    {
        if (e->type != SYNC_FILE) continue;
        TALLY_TRY(tally_path(object, "%s/objects/%s", job->record.path, e->hash));
        if (lstat(object, &info) == 0 && S_ISLNK(info.st_mode)) unlink(object);
        TALLY_TRY(sync_snapshot_offer(job, e));
    }
    return TALLY_OK;
}

tally_status sync_snapshot_offer(const sync_job *job, const sync_entry *e)
{
    char object[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(object, "%s/objects/%s", job->record.path, e->hash));
    if (symlink(e->path, object) != 0 && errno != EEXIST)
        return disk_failure("write", object);
    if (tally_file_exists(object)) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%s has been deleted since the job started", e->path);
}

void sync_snapshot_remove(const sync_record *r)
{
    char objects[TALLY_PATH_MOST];

    if (r->lock >= 0 && !tally_path(objects, "%s/objects", r->path))
        disk_remove(objects);
}
