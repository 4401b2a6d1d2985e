/* fetch.c — brings the results of a job to the launching host.
 *
 *     collect     each host lists what differs from its manifest
 *     download    each distinct content once, to a staging folder, where it is verified
 *     merge       deletions.c, run_folder.c and merge.c
 *     release     a host removes the job's folder once all its results are on disk here
 *
 * It may be interrupted anywhere, and then repeated. */

#include "tally/layout.h"

#include "base/text.h"
#include "cli/sync/contents/exclusion.h"
#include "cli/sync/fetch/merge.h"
#include "cli/sync/tasks.h"
#include "tools/console/words.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#define HOW_TO_FETCH                                                                   \
    "tally launch --sync-cache fetch, or the next launch of this job, fetches them"

/* ---- collect ---- */

static tally_status collect(void *context, sync_host *host)
{
    static const char *const actions[] = {[FETCH_AT_END] = "collect",
                                          [FETCH_BETWEEN_LAUNCHES] = "offer",
                                          [FETCH_WHILE_RUNNING] = "offer-closed"};
    const sync_merge *m = context;
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;
    char path[TALLY_PATH_MOST];

    sync_call(&calls, "collect", actions[m->ending->moment], NULL);
    TALLY_TRY(sync_ask(m->record, host->name, &calls, &replies));
    TALLY_TRY(tally_path(path, "%s/replies.%zu", m->record->path, host->index));
    return fields_write(replies, path);
}

static tally_status read_entries(const json_t *replies, const char *name,
                                 sync_manifest *entries)
{
    const char *line;

    for (size_t i = 0; (line = fields_at(replies, name, i)); i++)
        TALLY_TRY(manifest_parse(entries, line));
    return TALLY_OK;
}

static tally_status read_list(sync_merge *m, sync_source *s)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/replies.%td", m->record->path, s - m->sources));
    TALLY_TRY(fields_read(&s->replies, path));
    const char *disk = fields_last(s->replies, "disk");

    if (!*fields_last(s->replies, "digest") && m->ending->required && s->is_required &&
        fields_have(m->record->fields, "ready", s->host))
        return TALLY_FAIL(FILE, "the job's folder in %s has been deleted",
                          fields_last(s->replies, "cache"));
    for (sync_source *other = m->sources; *disk && other < s; other++)
        if (strcmp(disk, fields_last(other->replies, "disk")) == 0)
            s->leader = other->leader;
    s->leader->is_busy |= *fields_last(s->replies, "busy") != '\0';
    if (s->leader != s) return TALLY_OK;
    s->disk = XXH3_64bits(disk, strlen(disk));
    TALLY_TRY(read_entries(s->replies, "result", &s->listed));
    TALLY_TRY(read_entries(s->replies, "base", &s->base));
    TALLY_TRY(read_entries(s->replies, "deleted", &s->deleted));
    if (s->listed.count != fields_number(s->replies, "count"))
        return TALLY_FAIL(NETWORK, "its list of results is incomplete");
    return TALLY_OK;
}

/* ---- download ---- */

/* It is on the file system of the results if possible, since a home folder may have a small quota. */
static tally_status make_staging(sync_merge *m)
{
    const char *run = record_text(m->record, "folder");
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(
        tally_path(folder, "%s", *run ? run : record_text(m->record, "directory")));
    if (*run) path_to_parent(folder);
    while (!disk_has(folder, ".") && path_to_parent(folder)) {
    }
    const char *earlier = record_text(m->record, "staging");

    if (tally_file_exists(earlier)) return tally_path(m->staging, "%s", earlier);
    TALLY_TRY(tally_path(m->staging, "%s/" SYNC_TEMPORARY "%s",
                         access(folder, W_OK) == 0 ? folder : m->record->path,
                         m->record->id));
    TALLY_TRY(record_add(m->record, "staging", m->staging));
    return mkdir(m->staging, S_IRWXU) == 0 || tally_file_exists(m->staging)
               ? TALLY_OK
               : disk_failure("create", m->staging);
}

/* Whether the content is staged.  Takes it from what rsync has written, also in an earlier attempt. */
static bool stage(sync_merge *m, const sync_entry *e)
{
    char object[TALLY_PATH_MOST], arrived[TALLY_PATH_MOST];

    if (json_object_get(m->staged, e->hash)) return true;
    if (tally_path(object, "%s/%s", m->staging, e->hash) ||
        tally_path(arrived, "%s/root%s", m->staging, e->path))
        return false;
    return (disk_verify_copy(object, e) ||
            (disk_verify_copy(arrived, e) && rename(arrived, object) == 0)) &&
           json_object_set_new(m->staged, e->hash, json_true()) == 0;
}

static tally_status download(sync_merge *m, const sync_source *s)
{
    sync_transfer t = {.host = s->host, .activity = "fetching the results"};
    const bool has_ended = m->ending->moment == FETCH_AT_END;
    json_auto_t *requested = json_object();
    TALLY_SCOPED_STRBUF names = {0};
    SCOPED_COMMAND c = {0};
    char size[CLI_QUANTITY_MOST];

    EACH_ENTRY(e, &s->results)
    {
        if (e->type != SYNC_FILE || json_object_get(requested, e->hash) || stage(m, e))
            continue;
        json_object_set_new(requested, e->hash, json_true());
        tally_strbuf_add(&names, e->path, strlen(e->path) + 1);
    }
    command_add_split(&c, "--ignore-times --partial --force --perms --chmod=D700,F600");
    if (!has_ended) command_add(&c, "--copy-links");
    command_add(&c, "host:%s/jobs/%s/%s/", fields_last(s->replies, "cache"),
                m->record->id, has_ended ? "root" : "offered");
    command_add(&c, "%s/root/", m->staging);
    if (names.n) TALLY_TRY(sync_rsync(&c, &names, &t));
    EACH_ENTRY(e, &s->results)
    {
        if (e->type != SYNC_FILE) continue;
        if (!stage(m, e))
            return TALLY_FAIL(BUSY, "%s has changed there during the fetch", e->path);
    }
    if (t.files && m->ending->moment != FETCH_WHILE_RUNNING)
        sync_say("host %s: fetched %" PRIu64 " file%s, %s", s->host, t.files,
                 tally_text_plural(t.files), cli_words_bytes((double)t.bytes, size));
    return TALLY_OK;
}

/* ---- merge and release ---- */

static tally_status remember_results(const sync_merge *m)
{
    const char *directory = record_text(m->record, "directory");
    SCOPED_MANIFEST earlier = {0};
    SCOPED_MANIFEST all = {0};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(sync_results_path(directory, path));
    if (manifest_read(&earlier, path)) tally_error_clear();
    EACH_ENTRY(e, &earlier)
    {
        if (tally_file_exists(e->path)) TALLY_TRY(manifest_put(&all, e));
    }
    EACH_SOURCE(s, m)
    {
        EACH_ENTRY(e, &s->results)
        {
            if (manifest_find(&m->journal.written, e->path))
                TALLY_TRY(manifest_put(&all, e));
        }
    }
    for (size_t i = 0; i < m->runs.count; i++) {
        const sync_entry run = {
            .path = m->runs.words[i], .target = "", .type = SYNC_FOLDER};

        TALLY_TRY(manifest_put(&all, &run));
    }
    return all.count ? manifest_write(&all, path) : TALLY_OK;
}

tally_status sync_lock_merge(tally_lock **lock, bool waits)
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(sync_local_folder(".", folder));
    return disk_acquire(lock, folder, "merge.lock", waits);
}

/* Two jobs must not both find a file unchanged, and then replace it. */
static tally_status merge(sync_merge *m)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    TALLY_TRY(sync_lock_merge(&lock, true));
    TALLY_TRY(journal_read(&m->journal, m->record));
    merge_deletions(m);
    for (size_t i = 0; i < m->runs.count; i++)
        TALLY_TRY(merge_run(m, m->runs.words[i]));
    EACH_SOURCE(s, m)
    {
        if (!s->has_failed) merge_files(m, s);
    }
    merge_flush(m);
    backup_finish(m);
    TALLY_TRY(journal_write(&m->journal, m->record));
    return *record_text(m->record, "folder") ? TALLY_OK : remember_results(m);
}

static tally_status release(void *context, sync_host *host)
{
    const sync_merge *m = context;
    const sync_source *s = &m->sources[host->index];
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;

    if (s->has_failed || s->leader != s) return TALLY_OK;
    if (m->ending->moment != FETCH_AT_END && !s->results.count && !s->deleted.count)
        return TALLY_OK;
    if (*record_text(m->record, "folder"))
        sync_call(&calls, "keep_lists", record_text(m->record, "folder"), NULL);
    sync_call(&calls, "release", s->is_busy ? "acknowledge" : "release",
              fields_last(s->replies, "digest"), NULL);
    TALLY_TRY(sync_ask(m->record, s->host, &calls, &replies));
    if (m->ending->moment != FETCH_AT_END) return TALLY_OK;
    if (*fields_last(replies, "busy"))
        return TALLY_FAIL(
            BUSY,
            "processes of the job are still running there, and may write more results; " HOW_TO_FETCH);
    EACH_SOURCE(other, m)
    {
        if (other->leader == s) TALLY_TRY(record_remove_host(m->record, other->host));
    }
    return TALLY_OK;
}

static tally_status fetch_all(sync_merge *m, const command_line *hosts)
{
    SCOPED_TASKS tasks = {.hosts = hosts};
    bool is_complete = true;

    TALLY_TRY(sync_tasks_run(&tasks, collect, m));
    TALLY_TRY(make_staging(m));
    for (size_t i = 0; i < m->count; i++) {
        sync_source *s = &m->sources[i];

        *s = (sync_source){.host = hosts->words[i],
                           .leader = s,
                           .journal = &m->journal,
                           .has_failed = sync_tasks_report(&tasks, i) != TALLY_OK};
        s->is_required =
            !m->ending->required || command_has_word(m->ending->required, s->host);
        if (!s->has_failed) source_check(s, read_list(m, s));
    }
    TALLY_TRY(merge_select(m));
    EACH_SOURCE(s, m)
    {
        if (!s->has_failed) source_check(s, download(m, s));
    }
    TALLY_TRY(merge(m));
    disk_remove(m->staging);
    TALLY_TRY(sync_tasks_run(&tasks, release, m));
    EACH_SOURCE(s, m)
    {
        const size_t index = (size_t)(s - m->sources);

        if (sync_tasks_report(&tasks, index) ? m->ending->moment == FETCH_AT_END
                                             : !s->leader->has_failed)
            continue;
        if (m->ending->failed_host) *m->ending->failed_host = index;
        is_complete &= !s->is_required;
        if (!s->is_required)
            sync_say("WARNING: host %s may have further results; " HOW_TO_FETCH,
                     s->host);
    }
    return is_complete ? TALLY_OK : TALLY_FAIL(NETWORK, "not all results were fetched");
}

tally_status sync_fetch(sync_record *r, const sync_ending *ending)
{
    SCOPED_COMMAND hosts = {0};

    TALLY_TRY(record_reload(r));
    if (ending->first && fields_have(r->fields, "host", ending->first))
        command_add(&hosts, "%s", ending->first);
    if (ending->moment == FETCH_AT_END)
        record_unfetched_hosts(r, &hosts);
    else
        command_add_all(&hosts, ending->required->words, ending->required->count);
    TALLY_TRY(tally_arena_check(&hosts.memory, "the hosts"));
    if (!hosts.count) return TALLY_OK;
    TALLY_SCOPED sync_source *sources = tally_allocate(hosts.count, sizeof *sources);
    json_auto_t *staged = json_object();
    sync_merge m = {.record = r,
                    .ending = ending,
                    .staged = staged,

                    .sources = sources,
                    .count = hosts.count};

    if (!sources) return TALLY_FAIL(MEMORY, "no memory for %zu hosts", hosts.count);
    const tally_status status = fetch_all(&m, &hosts);

    if (*m.staging) disk_remove(m.staging);
    journal_close(&m.journal);
    command_close(&m.runs);
    EACH_SOURCE(s, &m)
    {
        json_decref(s->replies);
        manifest_close(&s->listed);
        manifest_close(&s->results);
        manifest_close(&s->base);
        manifest_close(&s->deleted);
    }
    if (!status || ending->moment != FETCH_AT_END) return status;
    return tally_fail(status, __FILE__, __LINE__, __func__,
                      "%s; the hosts keep their results, and " HOW_TO_FETCH,
                      tally_error_sentence());
}

/* ---- earlier jobs ---- */

static bool is_wanted(const sync_record *r, const char *key, const command_line *hosts)
{
    SCOPED_COMMAND unfetched = {0};

    record_unfetched_hosts(r, &unfetched);
    for (size_t i = 0; i < unfetched.count; i++)
        if (key ? strcmp(key, record_text(r, "key")) == 0
                : command_has_word(hosts, unfetched.words[i]))
            return true;
    return false;
}

tally_status sync_fetch_earlier(const remote_shell *shell, const char *key,
                                const command_line *hosts)
{
    SCOPED_LISTING ids = {0};
    size_t failed = 0;

    TALLY_TRY(record_list(&ids));
    for (int i = 0; i < ids.count; i++) {
        SCOPED_RECORD r = SYNC_RECORD_NONE;
        SCOPED_DESCRIPTOR lock = -1;

        if (record_open(&r, ids.at[i]->d_name) || !is_wanted(&r, key, hosts)) continue;
        if (!key && *record_text(&r, "folder") &&
            sync_lock_key(&lock, record_text(&r, "key"))) {
            sync_say("job %s cannot be fetched while another one is using %s", r.id,
                     record_text(&r, "folder"));
            failed++;
            continue;
        }
        sync_say("job %s was interrupted: fetching its results", r.id);
        if (!shell->is_chosen) setenv(SYNC_REMOTE_SHELL, record_text(&r, "shell"), 1);
        if (sync_fetch(&r, &(sync_ending){0}) && ++failed)
            sync_say("%s", tally_error_sentence());
        sync_use_shell(shell);
    }
    return failed ? TALLY_FAIL(NETWORK, "the results of %zu job%s are incomplete",
                               failed, tally_text_plural(failed))
                  : TALLY_OK;
}
