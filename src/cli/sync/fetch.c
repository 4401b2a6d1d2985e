/* fetch.c — brings the results of a job to the launching host.
 *
 * The run folder comes from its primary copy: that of rank 0, or of several such the one that has
 * got furthest.  The other hosts add their ranks' files to its checkpoints.  Of any other output
 * the newest version wins, as on a shared file system. */

#include "base/text.h"
#include "cli/sync/job.h"
#include "tools/console/words.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef struct source {
    sync_transfer transfer;
    json_t *replies;
    tally_status status;
} source;

static const char *run_of(const source *s)
{
    return sync_reply(s->replies, "run");
}

static int compare(const source *a, const source *b, const char *name)
{
    const uint64_t x = strtoull(sync_reply(a->replies, name), NULL, 10),
                   y = strtoull(sync_reply(b->replies, name), NULL, 10);

    return (x > y) - (x < y);
}

/* Only the host of rank 0 has written metrics since the copy. */
static bool is_ahead(const source *a, const source *b)
{
    int order = compare(a, b, "written");

    if (!order || (order > 0 && compare(a, b, "step") < 0))
        order = compare(a, b, "step");
    return (order ? order : compare(a, b, "metrics")) > 0;
}

static tally_status describe(const sync_job *job, source *s)
{
    const command_line *outputs = &job->inputs.outputs;
    TALLY_SCOPED_STRBUF calls = {0};

    if (!s->transfer.host) {
        if (!*job->inputs.folder) return TALLY_OK;
        sync_call(&calls, "describe_folder", job->inputs.folder, NULL);
        return sync_ask(job, NULL, &calls, &s->replies);
    }
    sync_call(&calls, "describe_run", NULL);
    sync_call(&calls, "list_outputs", NULL);
    for (size_t i = 0; i < outputs->count; i++) {
        tally_strbuf_add_text(&calls, " ");
        sync_quote(&calls, outputs->words[i]);
    }
    return sync_ask(job, s->transfer.host, &calls, &s->replies);
}

/* A run on this host is never overwritten with another one. */
static source *choose_primary(source *local, source *all, size_t count,
                              const char *first)
{
    source *best = local;

    for (source *s = all; s < all + count; s++) {
        if (s->status || !*run_of(s) ||
            (*run_of(local) && strcmp(run_of(s), run_of(local)) != 0))
            continue;
        if (first && strcmp(first, s->transfer.host) == 0) return s;
        if (!*run_of(best) || (!first && is_ahead(s, best))) best = s;
    }
    return best;
}

static tally_status fetch_run(const sync_job *job, source *s, const source *primary)
{
    const json_t *steps = json_object_get(primary->replies, "step");
    const char *folder = job->inputs.folder;
    SCOPED_COMMAND c = {0};

    command_add_split(&c, "--delay-updates --exclude=/lock --exclude=*.partial");
    if (s == primary) {
        command_add_split(&c, "--delete-after --filter=R_/best/* --filter=P_*");
    } else {
        command_add_split(&c, "--ignore-existing --include=/checkpoints/");
        for (size_t i = 0; i < json_array_size(steps); i++)
            command_add(&c, "--include=/checkpoints/step-%s/***",
                        json_string_value(json_array_get(steps, i)));
        if (compare(s, primary, "step") == 0) command_add(&c, "--include=/best/***");
        command_add(&c, "--exclude=*");
    }
    command_add(&c, "host:%s/root%s/", sync_reply(s->replies, "cache"), folder);
    command_add(&c, "%s/", folder);
    TALLY_TRY(tally_directory_make(folder));
    return sync_rsync(job, &c, &s->transfer);
}

static tally_status fetch_outputs(const sync_job *job, source *s)
{
    SCOPED_COMMAND c = {0};

    command_add_split(&c, "--update --from0 --no-implied-dirs");
    command_add(&c, "--files-from=:%s", sync_reply(s->replies, "outputs"));
    command_add(&c, "host:%s/root/", sync_reply(s->replies, "cache"));
    command_add(&c, "/");
    return sync_rsync(job, &c, &s->transfer);
}

static tally_status fetch_from(const sync_job *job, source *s, const source *primary)
{
    const bool has_run = *run_of(s) || *sync_reply(s->replies, "step");
    char size[CLI_QUANTITY_MOST];

    if (*run_of(s) && strcmp(run_of(s), run_of(primary)) != 0)
        return TALLY_FAIL(MISMATCH, "its %s/root%s holds another run",
                          sync_reply(s->replies, "cache"), job->inputs.folder);
    if (has_run) TALLY_TRY(fetch_run(job, s, primary));
    if (*sync_reply(s->replies, "outputs")) TALLY_TRY(fetch_outputs(job, s));
    if (s->transfer.files)
        sync_say("host %s: fetched %" PRIu64 " file%s, %s", s->transfer.host,
                 s->transfer.files, tally_text_plural(s->transfer.files),
                 cli_words_bytes((double)s->transfer.bytes, size));
    return TALLY_OK;
}

static tally_status mark_fetched(const sync_job *job, const source *s)
{
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;

    sync_call(&calls, "mark_fetched", NULL);
    return sync_ask(job, s->transfer.host, &calls, &replies);
}

/* Those that the run has deleted on its hosts, by --keep. */
static void remove_old_checkpoints(const char *folder, const source *local,
                                   const source *primary)
{
    const json_t *steps = json_object_get(local->replies, "step");
    const char *oldest =
        json_string_value(json_array_get(json_object_get(primary->replies, "step"), 0));
    char path[TALLY_PATH_MOST];

    for (size_t i = 0; oldest && i < json_array_size(steps); i++) {
        const char *step = json_string_value(json_array_get(steps, i));

        if (strcmp(step, oldest) < 0 &&
            !tally_path(path, "%s/checkpoints/step-%s", folder, step))
            tally_directory_remove(path);
    }
}

static bool succeeds(source *s, tally_status status)
{
    if (status) sync_say("host %s: %s", s->transfer.host, tally_error_sentence());
    s->status = status;
    return !status;
}

/* No host gives up its copy until those of all hosts are here. */
static tally_status fetch_all(const sync_job *job, source *all, size_t count,
                              const char *first)
{
    source *local = &all[count];
    bool complete = true;

    TALLY_TRY(describe(job, local));
    for (source *s = all; s < local; s++)
        complete &= succeeds(s, describe(job, s));
    source *primary = choose_primary(local, all, count, first);

    if (primary != local)
        complete &= succeeds(primary, fetch_from(job, primary, primary));
    for (source *s = all; s < local && !primary->status; s++)
        if (s != primary && !s->status)
            complete &= succeeds(s, fetch_from(job, s, primary));
    for (source *s = all; s < local && complete; s++)
        complete = succeeds(s, mark_fetched(job, s));
    if (!complete)
        return TALLY_FAIL(
            NETWORK,
            "not all results were fetched; they stay on the hosts, and the next launch of this job with --sync fetches them");
    if (job->has_ended_well) remove_old_checkpoints(job->inputs.folder, local, primary);
    /* The lost hosts of an elastic job that has failed may have more. */
    if (job->plan->request->elastic && !job->has_ended_well) return TALLY_OK;
    if (ftruncate(job->journal, 0) == 0) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot clear the list of hosts: %s", strerror(errno));
}

tally_status sync_fetch(sync_job *job, const command_line *hosts, const char *first)
{
    source *all = calloc(hosts->count + 1, sizeof *all);

    if (!all) return TALLY_FAIL(MEMORY, "no memory for %zu hosts", hosts->count);
    for (size_t i = 0; i < hosts->count; i++)
        all[i].transfer = (sync_transfer){hosts->words[i], "fetching the results"};
    const tally_status status = fetch_all(job, all, hosts->count, first);

    for (size_t i = 0; i <= hosts->count; i++)
        json_decref(all[i].replies);
    free(all);
    return status;
}

tally_status sync_finish(sync_job *job, const command_line *hosts, const char *first,
                         int code)
{
    job->has_ended_well = code == TALLY_OK || code == TALLY_STOPPED;
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    return sync_fetch(job, hosts ? hosts : &job->hosts, first);
}
