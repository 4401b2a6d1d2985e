/* copy.c — makes a host's mirror equal to the job's files.
 *
 * Files that are gone here are deleted there, except for results that were never fetched.
 * Hosts may share their home folder: each file is written elsewhere and then renamed. */

#include "base/system/clock.h"
#include "base/text.h"
#include "cli/sync/job.h"
#include "tools/console/words.h"

#include <inttypes.h>
#include <string.h>

typedef struct copy {
    const sync_job *job;
    const sync_host *host;
    const json_t *protected; /* the run folders with unfetched results */
    bool is_dry, with_run;
    sync_transfer transfer;
} copy;

/* In a pattern of rsync, a backslash is an escape only if there is a wildcard. */
static void add_filter(command_line *c, char rule, const char *path, const char *suffix)
{
    const bool escapes = strpbrk(path, "*?[") || strchr(suffix, '*');
    TALLY_SCOPED_STRBUF pattern = {0};

    for (; *path; path++) {
        if (escapes && strchr("*?[\\", *path)) tally_strbuf_add_text(&pattern, "\\");
        tally_strbuf_add(&pattern, path, 1);
    }
    command_add(c, "--filter=%c %s%s", rule, tally_strbuf_text(&pattern).at, suffix);
    c->memory.failed |= pattern.failed;
}

static bool exclude_unless_named(command_line *c, const file_set *set, const char *path)
{
    for (size_t i = 0; i < set->paths.count; i++)
        if (path_is_within(set->paths.words[i], path)) return false;
    add_filter(c, '-', path, "");
    return true;
}

/* Such a run may be an input, as of --init-from, and may even be running. */
static void protect_run(command_line *c, const file_set *set, const char *folder)
{
    if (!*folder || exclude_unless_named(c, set, folder)) return;
    add_filter(c, '-', folder, "/metrics.jsonl");
    add_filter(c, '-', folder, "/lock");
    add_filter(c, 'P', folder, "/**");
}

static tally_status copy_set(copy *k, const file_set *set, const char *activity)
{
    const sync_inputs *in = &k->job->inputs;
    const bool may_have_results =
        k->host->unfetched && !in->trains && set != &k->job->installation.files;
    SCOPED_COMMAND c = {0};

    if (!set->paths.count) return TALLY_OK;
    command_add_split(
        &c, "--relative --no-implied-dirs --copy-links --perms --chmod=u+rwX");
    command_add(&c, may_have_results ? "--update" : "--delete");
    command_add(&c, "--temp-dir=%s/tmp", k->host->cache);
    command_add(&c, "--exclude=__pycache__");
    if (k->is_dry) command_add(&c, "--dry-run");
    for (size_t i = 0; i < set->excluded.count; i++)
        exclude_unless_named(&c, set, set->excluded.words[i]);
    for (size_t i = 0; set != &k->job->run && i < json_array_size(k->protected); i++)
        protect_run(&c, set, json_string_value(json_array_get(k->protected, i)));
    if (*in->folder) exclude_unless_named(&c, set, in->folder);
    command_add_all(&c, set->paths.words, set->paths.count);
    command_add(&c, "host:%s/root/", k->host->cache);
    k->transfer.activity = activity;
    return sync_rsync(k->job, &c, &k->transfer);
}

static tally_status copy_sets(copy *k)
{
    k->transfer.host = k->host->name;
    TALLY_TRY(copy_set(k, &k->job->installation.files, "copying Tally"));
    TALLY_TRY(copy_set(k, &k->job->inputs.code, "copying the program"));
    TALLY_TRY(copy_set(k, &k->job->inputs.files, "copying the input files"));
    return k->with_run ? copy_set(k, &k->job->run, "copying the run folder") : TALLY_OK;
}

uint64_t sync_count_all(const sync_job *job)
{
    return job->installation.files.bytes + job->inputs.code.bytes +
           job->inputs.files.bytes + job->run.bytes;
}

tally_status sync_count_missing(const sync_job *job, const sync_host *host,
                                uint64_t *bytes)
{
    copy k = {job, host, .is_dry = true, .with_run = true};

    TALLY_TRY(copy_sets(&k));
    *bytes = k.transfer.bytes;
    return TALLY_OK;
}

static void call_make_parents(const sync_job *job, tally_strbuf *calls)
{
    const file_set *sets[] = {&job->installation.files, &job->inputs.code,
                              &job->inputs.files, NULL};

    for (const file_set **set = sets; *set; set++) {
        for (size_t i = 0; i < (*set)->folders.count; i++)
            sync_call(calls, "make_folder", (*set)->folders.words[i], NULL);
        for (char **link = (*set)->links.words; link && *link; link += 2)
            if (!file_set_contains(&job->inputs.code, *link) &&
                !file_set_contains(&job->inputs.files, *link))
                sync_call(calls, "make_link", link[0], link[1], NULL);
    }
}

static void report(const sync_transfer *t, double seconds)
{
    char size[CLI_QUANTITY_MOST];

    if (t->files)
        sync_say("host %s: copied %" PRIu64 " file%s, %s, in %.1f s", t->host, t->files,
                 tally_text_plural(t->files), cli_words_bytes((double)t->bytes, size),
                 seconds);
    else
        sync_say("host %s: up to date, nothing copied", t->host);
}

tally_status sync_copy(const sync_job *job, const sync_host *host,
                       sync_run_policy policy)
{
    const double start = tally_monotonic_seconds();
    const bool has_folder = *job->inputs.folder, replaces = policy == SYNC_RUN_REPLACE;
    TALLY_SCOPED_STRBUF before = {0}, after = {0};
    json_auto_t *replies = NULL, *confirmation = NULL;
    copy k = {job, host};

    k.with_run = job->run.paths.count &&
                 (replaces || (policy == SYNC_RUN_UPDATE && !host->unfetched));
    if (has_folder && replaces && host->unfetched)
        sync_call(&before, "set_run_aside", NULL);
    if (has_folder && !k.with_run) sync_call(&before, "remove_run", NULL);
    sync_call(&before, "make_cache", NULL);
    call_make_parents(job, &before);
    TALLY_TRY(sync_ask(job, host->name, &before, &replies));
    if (*sync_reply(replies, "moved"))
        sync_say(
            "WARNING: host %s has an earlier %s that was never fetched; it is now %s there",
            host->name, job->inputs.folder, sync_reply(replies, "moved"));
    k.protected = json_object_get(replies, "protected");
    TALLY_TRY(copy_sets(&k));
    sync_call(&after, "mark_started", job->installation.tally, host->python, NULL);
    if (sync_ask(job, host->name, &after, &confirmation))
        return TALLY_FAIL(UNSUPPORTED, "the copy of Tally does not start: %s",
                          tally_error_sentence());
    report(&k.transfer, tally_monotonic_seconds() - start);
    return TALLY_OK;
}
