/* folder.c — `tally launch --sync-host ACTION JOB`: a job's folder, on the host that has it.
 *
 *     fill       makes root/ from the manifest on standard input, and names what the store lacks
 *     join       the same without the run folder, which the ranks of an elastic job pass on
 *     update     makes a filled folder match another manifest, between two launches
 *     own        notes the host's own files below a path: own_files.c
 *     collect    lists what differs from the manifest
 *     offer, offer-closed    the same for a job that goes on: offer.c
 *     release    removes the files, unless they have changed since the list with a given digest
 *     acknowledge    makes that list the manifest, for a job that is still running
 *
 * host.sh describes the layout. */

#include "base/mirror.h"
#include "base/system/running_clock.h"
#include "cli/sync/files/fields.h"
#include "cli/sync/files/run_state.h"
#include "cli/sync/host/offer.h"
#include "cli/sync/host/scan.h"
#include "cli/sync/host/store.h"
#include "cli/sync/sync.h"
#include "data/blocks/replay.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

static const double exit_seconds =
    5; /* for the processes of a job that has just ended */

static void reply(const char *name, const char *value)
{
    TALLY_SCOPED_STRBUF line = {0};

    fields_print(&line, name, value);
    printf("\n" SYNC_REPLY_TAG "%s", tally_strbuf_text(&line).at);
}

static void reply_entry(const char *name, const sync_entry *e)
{
    TALLY_SCOPED_STRBUF line = {0};

    manifest_print_entry(e, &line);
    reply(name, tally_strbuf_text(&line).at);
}

static bool read_all(int from, tally_strbuf *text)
{
    char block[1 << 16];
    ssize_t n;

    while ((n = read(from, block, sizeof block)) > 0)
        tally_strbuf_add(text, block, (size_t)n);
    return n == 0 && !text->failed;
}

/* ---- fill ---- */

/* An empty line ends it, so a broken connection cannot pass for a shorter list. */
static tally_status receive_manifest(sync_manifest *m)
{
    TALLY_SCOPED_STRBUF text = {0};

    if (!read_all(STDIN_FILENO, &text) || !strstr(tally_strbuf_text(&text).at, "\n\n"))
        return TALLY_FAIL(NETWORK, "the list of files has not arrived");
    return manifest_parse(m, text.at);
}

/* Creates the entry in the job's folder, and gives it its stamp on this disk. */
static tally_status create(const job_folder *f, sync_entry *e, bool *exists)
{
    char path[TALLY_PATH_MOST], other[TALLY_PATH_MOST];
    sync_entry made;

    TALLY_TRY(tally_path(path, "%s%s", f->root, e->path));
    if (e->type == SYNC_FILE && !entry_is_placeholder(e) &&
        tally_file_is_placeholder(path))
        unlink(path);
    *exists = lstat(path, &(struct stat){0}) == 0;
    if (!*exists && entry_is_placeholder(e)) {
        TALLY_TRY(tally_placeholder_create(path, e->bytes));
        *exists = true;
    } else if (!*exists && e->type == SYNC_FILE) {
        TALLY_TRY(tally_path(other, "%s/temporary", f->path));
        TALLY_TRY(store_check_out(e, path, other, exists));
    } else if (!*exists) {
        const bool is_mirrored = *e->target == '/' && !path_is_device(e->target);

        TALLY_TRY(tally_path(other, "%s%s", is_mirrored ? f->root : "", e->target));
        *exists =
            (e->type == SYNC_LINK ? symlink(other, path) : mkdir(path, 0777)) == 0;
        if (!*exists) return disk_failure("create", path);
    }
    TALLY_TRY(disk_inspect(path, &made, other));
    if (!*exists) return TALLY_OK;
    made.path = e->path;
    made.target = e->target;
    made.is_read_only = e->is_read_only;
    memcpy(made.hash, e->hash, sizeof made.hash);
    *e = made;
    return TALLY_OK;
}

/* Hosts that share the folder need other parts of the data.  f->base gets the files of both. */
static bool extends_folder(job_folder *f)
{
    SCOPED_MANIFEST filled = {0};
    bool extends = false;

    if (manifest_read(&filled, f->base_path)) return false;
    EACH_ENTRY(e, &f->base)
    {
        const sync_entry *known = manifest_find(&filled, e->path);

        if (known && entry_is_placeholder(e))
            memcpy(e->hash, known->hash, sizeof e->hash);
        else if (known && entry_is_placeholder(known))
            extends = true;
    }
    return extends;
}

static tally_status fill(job_folder *f, bool with_run)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    char basis[TALLY_PATH_MOST];
    bool is_complete = true, exists = false;

    TALLY_TRY(receive_manifest(&f->base));
    if (tally_file_exists(f->base_path) && !extends_folder(f)) return TALLY_OK;
    TALLY_TRY(tally_path(basis, "%s/basis", f->path));
    TALLY_TRY(tally_directory_make(basis));
    TALLY_TRY(disk_acquire(&lock, ".", "lock", true));
    TALLY_TRY(store_register(&f->base, f->run, basis));
    EACH_ENTRY(e, &f->base)
    {
        if (!with_run && path_is_within(e->path, f->run)) continue;
        TALLY_TRY(create(f, e, &exists));
        if (!exists) reply("missing", e->path);
        is_complete &= exists;
    }
    if (!is_complete) return TALLY_OK;
    disk_remove(basis);
    return manifest_write(&f->base, f->base_path);
}

/* ---- processes ---- */

/* Whether a process has the job's root in its environment or as its directory. */
static bool is_in_use(const job_folder *f)
{
    SCOPED_LISTING all = {0};
    char path[TALLY_PATH_MOST], other[TALLY_PATH_MOST];
    sync_entry directory;

    if (disk_list(&all, "/proc")) return false;
    for (int i = 0; i < all.count; i++) {
        TALLY_SCOPED_STRBUF variables = {0};

        if (!tally_path(path, "/proc/%s/cwd", all.at[i]->d_name) &&
            !disk_inspect(path, &directory, other) && path_is_within(other, f->root))
            return true;
        if (tally_path(path, "/proc/%s/environ", all.at[i]->d_name) ||
            tally_path(other, TALLY_SYNC_ROOT "=%s", f->root))
            continue;
        SCOPED_DESCRIPTOR file = open(path, O_RDONLY | O_CLOEXEC);

        if (file >= 0 && read_all(file, &variables) && variables.n &&
            memmem(variables.at, variables.n, other, strlen(other) + 1))
            return true;
    }
    return false;
}

/* ---- update, collect and release ---- */

/* Removes what differs from the manifest, unless it has yet to be fetched.  *kept <- the rest of the base. */
static tally_status remove_outdated(const job_folder *f, const sync_manifest *wanted,
                                    sync_manifest *kept)
{
    char path[TALLY_PATH_MOST];

    for (size_t i = f->current.count; i-- > 0;) {
        sync_entry *e = &f->current.at[i];

        TALLY_TRY(tally_path(path, "%s%s", f->root, e->path));
        if (!entry_equals(e, manifest_find(wanted, e->path)) &&
            entry_is_unchanged(e, &f->base) && remove(path) == 0)
            e->type = SYNC_ABSENT;
    }
    EACH_ENTRY(e, &f->base)
    {
        const sync_entry *now = manifest_find(&f->current, e->path);

        if (now && now->type != SYNC_ABSENT) TALLY_TRY(manifest_put(kept, e));
    }
    return TALLY_OK;
}

static tally_status add_missing(const job_folder *f, sync_manifest *wanted,
                                sync_manifest *base)
{
    char path[TALLY_PATH_MOST];
    bool exists = false;

    EACH_ENTRY(e, wanted)
    {
        const sync_entry *now = manifest_find(&f->current, e->path);

        if (now && now->type != SYNC_ABSENT) continue;
        TALLY_TRY(tally_path(path, "%s%s", f->root, e->path));
        if (manifest_find(&f->own, e->path)) unlink(path);
        TALLY_TRY(create(f, e, &exists));
        if (exists)
            TALLY_TRY(manifest_put(base, e));
        else
            reply("missing", e->path);
    }
    return TALLY_OK;
}

/* The base must describe the folder after a failure too, or its changes would pass for results. */
static tally_status update(job_folder *f)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    SCOPED_MANIFEST wanted = {0};
    SCOPED_MANIFEST base = {0};

    signal(SIGPIPE, SIG_IGN);
    TALLY_TRY(receive_manifest(&wanted));
    TALLY_TRY(job_folder_scan(f));
    TALLY_TRY(disk_acquire(&lock, ".", "lock", true));
    TALLY_TRY(remove_outdated(f, &wanted, &base));
    const tally_status status = add_missing(f, &wanted, &base);

    TALLY_TRY(manifest_write(&base, f->base_path));
    return status;
}

/* A digest of all entries, by which release knows that the launching host has seen them. */
static const char *digest(const sync_manifest *m, char text[17])
{
    uint64_t hash = 0;

    EACH_ENTRY(e, m)
    {
        hash = XXH3_64bits_withSeed(e->path, strlen(e->path), hash);
        hash = XXH3_64bits_withSeed(e->target, strlen(e->target), hash);
        hash = XXH3_64bits_withSeed(e->hash, strlen(e->hash), hash);
    }
    snprintf(text, 17, "%016" PRIx64, hash);
    return text;
}

static const char *parent_of(const sync_entry *e, char path[TALLY_PATH_MOST])
{
    snprintf(path, TALLY_PATH_MOST, "%s", e->path);
    path_to_parent(path);
    return path;
}

/* Names what the job has deleted, and what it has found in the folders that have results. */
static void reply_base(const job_folder *f, const json_t *folders)
{
    char parent[TALLY_PATH_MOST];

    EACH_ENTRY(e, &f->base)
    {
        const sync_entry *now = manifest_find(&f->current, e->path);

        if (json_object_get(folders, parent_of(e, parent))) reply_entry("base", e);
        if ((!now || (e->type == SYNC_FOLDER && now->type != SYNC_FOLDER)) &&
            !path_is_within(e->path, f->run) && !strstr(e->path, "/__pycache__"))
            reply_entry("deleted", e);
    }
}

static tally_status reply_run(const job_folder *f, const char *folder)
{
    char path[TALLY_PATH_MOST], name[RUN_FIELD_BYTES], text[RUN_STATE_BYTES];
    run_state run;

    TALLY_TRY(tally_path(path, "%s%s", f->root, folder));
    TALLY_TRY(run_state_read(&run, path));
    reply("run_folder", folder);
    reply(run_field("run", folder, f->run, name), run_state_print(run, text));
    return TALLY_OK;
}

/* It succeeds on a full disk too. */
static tally_status collect(job_folder *f, const char *action)
{
    const double deadline = tally_running_seconds() + exit_seconds;
    char text[TALLY_PATH_MOST];
    SCOPED_COMMAND runs = {0};
    json_auto_t *folders = json_object();
    size_t count = 0;
    bool is_busy = true;

    f->defers_hashes = strcmp(action, "collect") != 0;
    while (!f->defers_hashes && (is_busy = is_in_use(f)) &&
           tally_running_seconds() < deadline)
        poll(NULL, 0, 50);
    if (is_busy) reply("busy", "yes");
    TALLY_TRY(f->defers_hashes ? offer_results(f, strcmp(action, "offer-closed") == 0)
                               : job_folder_scan(f));
    if (manifest_write(&f->current, f->listed_path)) unlink(f->listed_path);
    TALLY_TRY(job_folder_find_runs(f, &runs));
    EACH_ENTRY(e, &f->current)
    {
        if (entry_is_unchanged(e, &f->base) && !run_of_path(&runs, e->path)) continue;
        reply_entry("result", e);
        json_object_set_new_nocheck(folders, parent_of(e, text), json_true());
        count++;
    }
    reply_base(f, folders);
    snprintf(text, sizeof text, "%zu", count);
    reply("count", text);
    reply("digest", digest(&f->current, text));
    for (size_t i = 0; i < runs.count; i++)
        TALLY_TRY(reply_run(f, runs.words[i]));
    return TALLY_OK;
}

static tally_status release(job_folder *f, const char *fetched, bool may_remove)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    char path[TALLY_PATH_MOST], text[17];

    disk_remove(f->offered);
    if (may_remove)
        TALLY_TRY(job_folder_scan(f));
    else if (manifest_read(&f->listed, f->listed_path))
        manifest_close(&f->listed);
    if (!may_remove || strcmp(digest(&f->current, text), fetched) != 0) {
        reply("busy", "yes");
        return strcmp(digest(&f->listed, text), fetched) == 0
                   ? manifest_write(&f->listed, f->base_path)
                   : TALLY_OK;
    }
    if (unlink(f->base_path) != 0) return disk_failure("remove", f->base_path);
    TALLY_TRY(disk_acquire(&lock, ".", "lock", true));
    EACH_ENTRY(e, &f->current)
    {
        TALLY_TRY(tally_path(path, "%s%s", f->root, e->path));
        if (e->type == SYNC_FILE && entry_is_unchanged(e, &f->base))
            store_check_in(e, path);
    }
    disk_remove(f->root);
    return store_collect_garbage();
}

static tally_status perform(job_folder *f, const char *action, const char *argument)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    json_auto_t *record = NULL;
    char path[TALLY_PATH_MOST];

    if (chdir(f->path) != 0 || chdir("../..") != 0)
        return disk_failure("enter", f->path);
    TALLY_TRY(tally_path(f->root, "%s/root", f->path));
    TALLY_TRY(tally_path(f->base_path, "%s/manifest", f->path));
    TALLY_TRY(tally_path(f->listed_path, "%s/listed", f->path));
    TALLY_TRY(tally_path(f->offered, "%s/offered", f->path));
    TALLY_TRY(tally_path(f->own_path, "%s/own", f->path));
    TALLY_TRY(tally_path(path, "%s/record", f->path));
    TALLY_TRY(fields_read(&record, path));
    TALLY_TRY(disk_acquire(&lock, f->path, "lock", true));
    f->run = fields_last(record, "folder");
    if (word_matches(action, "collect offer*")) return collect(f, action);
    if (strcmp(action, "update") == 0) return update(f);
    if (strcmp(action, "own") == 0) return job_folder_note_own(f, argument);
    if (word_matches(action, "fill join")) return fill(f, strcmp(action, "fill") == 0);
    return release(f, argument, strcmp(action, "release") == 0);
}

tally_status sync_host_command(char *const *words)
{
    if (!words[0] || !words[1] ||
        !word_matches(
            words[0],
            "fill join update own collect offer offer-closed release acknowledge"))
        return TALLY_FAIL(OPTION, "--sync-host is internal; use tally launch --sync");
    job_folder f = {.path = words[1]};

    reply("working", "yes");
    fflush(stdout);
    const tally_status status = perform(&f, words[0], words[2] ? words[2] : "");

    if (!status) reply("done", "yes");
    fflush(stdout);
    manifest_close(&f.base);
    manifest_close(&f.listed);
    manifest_close(&f.own);
    manifest_close(&f.current);
    return status;
}
