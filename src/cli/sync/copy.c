/* copy.c — gives a host Tally and a folder with the job's files.
 *
 * The host fills the folder from its store and names what that lacks, and rsync sends only that.
 * Of hosts that share a home folder, one does so while the others wait. */

#include "base/system/clock.h"
#include "base/text.h"
#include "cli/elastic/history.h"
#include "cli/sync/job.h"
#include "tools/console/words.h"

#include <inttypes.h>
#include <string.h>

/* Another job may take a file from the store between its arrival and its use. */
enum { MAX_TRANSFERS = 3 };

static tally_status send_installation(const sync_installation *in,
                                      const sync_host *host, sync_transfer *transfer)
{
    TALLY_SCOPED_STRBUF names = {0};
    SCOPED_COMMAND c = {0};
    const size_t n = strlen(in->base);

    EACH_ENTRY(e, &in->files.manifest)
    {
        if (e->type != SYNC_FOLDER &&
            (!*in->base || path_is_within(e->path, in->base)) &&
            tally_file_exists(e->path))
            tally_strbuf_add(&names, e->path + n, strlen(e->path + n) + 1);
    }
    command_add_split(&c, "--checksum --copy-links --perms --chmod=Du+rwx,Fa-w");
    command_add(&c, "%s/", in->base);
    command_add(&c, "host:%s/installations/%s/", host->cache, in->name);
    transfer->activity = "copying Tally";
    return sync_rsync(&c, &names, transfer);
}

static tally_status enter_folder(const sync_record *r, const json_t *replies,
                                 sync_host *host, int *lock)
{
    char name[17];

    TALLY_TRY(tally_path(host->cache, "%s", fields_last(replies, "cache")));
    return disk_lock(lock, r->path, sync_key(fields_last(replies, "disk"), false, name),
                     true);
}

/* Gives a host an empty folder for the job, and Tally.  *lock then keeps the tasks of hosts that
 * share the folder waiting. */
static tally_status install(const sync_record *r, const sync_installation *in,
                            sync_host *host, sync_transfer *transfer, int *lock)
{
    static const char *const shared_fields[] = {"directory", "folder", "sent", NULL};
    TALLY_SCOPED_STRBUF record = {0}, opening = {0}, confirming = {0};
    json_auto_t *replies = NULL, *confirmation = NULL;
    char name[17];

    for (const char *const *field = shared_fields; *field; field++)
        fields_print(&record, *field, record_text(r, *field));
    random_name(name);
    sync_call(&opening, "open_job", tally_strbuf_text(&record).at, name, in->name,
              in->tally + strlen(in->base), host->python, NULL);
    sync_call(&opening, "resolve_cache", NULL);
    TALLY_TRY(tally_strbuf_status(&record));
    TALLY_TRY(sync_ask(r, host->name, &opening, &replies));
    TALLY_TRY(enter_folder(r, replies, host, lock));
    if (*fields_last(replies, "installed")) return TALLY_OK;
    TALLY_TRY(send_installation(in, host, transfer));
    sync_call(&confirming, "confirm_installation", in->name, NULL);
    if (!sync_ask(r, host->name, &confirming, &confirmation)) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "the copy of Tally does not start: %s",
                      tally_error_sentence());
}

static tally_status send_missing(const sync_job *job, const sync_host *host,
                                 const json_t *replies, bool has_basis,
                                 sync_transfer *transfer)
{
    TALLY_SCOPED_STRBUF names = {0};
    SCOPED_COMMAND c = {0};
    const char *path;

    for (size_t i = 0; (path = fields_at(replies, "missing", i)); i++) {
        const sync_entry *e = manifest_find(&job->inputs.files.manifest, path);

        if (!e || e->type != SYNC_FILE)
            return TALLY_FAIL(FORMAT, "it asks for %s, which is not a file of the job",
                              path);
        TALLY_TRY(sync_snapshot_offer(job, e));
        tally_strbuf_add(&names, e->hash, sizeof e->hash);
    }
    command_add_split(&c, "--ignore-times --copy-links --perms --chmod=F600");
    if (has_basis)
        command_add(&c, "--copy-dest=%s/jobs/%s/basis", host->cache, job->record.id);
    command_add(&c, "%s/objects/", job->record.path);
    command_add(&c, "host:%s/store/", host->cache);
    transfer->activity = "copying the input files";
    return sync_rsync(&c, &names, transfer);
}

static tally_status fill(const sync_job *job, const sync_host *host, const char *action,
                         sync_transfer *transfer)
{
    TALLY_SCOPED_STRBUF manifest = {0};
    char folder[TALLY_PATH_MOST], command[TALLY_PATH_MOST];

    EACH_ENTRY(e, &job->inputs.files.manifest)
    {
        sync_entry sent = *e;

        if (sync_is_omitted(job, host, e))
            memcpy(sent.hash, SYNC_PLACEHOLDER, sizeof sent.hash);
        if (e->type != SYNC_ABSENT) manifest_print_entry(&sent, &manifest);
    }
    tally_strbuf_add_text(&manifest, "\n\n");
    TALLY_TRY(tally_path(folder, "%s/jobs/%s", host->cache, job->record.id));
    TALLY_TRY(tally_path(command, "%s/tally launch --sync-host %s %s", folder, action,
                         folder));
    for (int transfers = 0;; transfers++) {
        json_auto_t *replies = NULL;

        TALLY_TRY(sync_run(host->name, command, &manifest, &replies));
        if (!*fields_last(replies, "missing")) return TALLY_OK;
        if (transfers == MAX_TRANSFERS)
            return TALLY_FAIL(
                MISMATCH,
                "%s has changed since the job started; launch again, or leave it out with --sync-exclude",
                fields_last(replies, "missing"));
        TALLY_TRY(
            send_missing(job, host, replies, strcmp(action, "update") != 0, transfer));
    }
}

tally_status sync_update(const sync_job *job, sync_host *host)
{
    SCOPED_DESCRIPTOR lock = -1;
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;

    sync_call(&calls, "locate_job", NULL);
    TALLY_TRY(sync_ask(&job->record, host->name, &calls, &replies));
    TALLY_TRY(enter_folder(&job->record, replies, host, &lock));
    return fill(job, host, "update", &(sync_transfer){.host = host->name});
}

tally_status sync_copy(const sync_job *job, sync_host *host, bool with_run)
{
    const double start = tally_monotonic_seconds();
    SCOPED_DESCRIPTOR lock = -1;
    sync_transfer t = {.host = host->name};
    char size[CLI_QUANTITY_MOST];

    TALLY_TRY(install(&job->record, &job->installation, host, &t, &lock));
    TALLY_TRY(fill(job, host, with_run ? "fill" : "join", &t));
    TALLY_TRY(sync_add_own_files(job, host));
    if (t.files)
        sync_say("host %s: copied %" PRIu64 " file%s, %s, in %.1f s", t.host, t.files,
                 tally_text_plural(t.files), cli_words_bytes((double)t.bytes, size),
                 tally_monotonic_seconds() - start);
    else
        sync_say("host %s: up to date, nothing copied", t.host);
    return record_add(&job->record, "ready", host->name);
}
