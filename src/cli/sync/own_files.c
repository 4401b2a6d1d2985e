/* own_files.c — gives a job the files that its host has, and the launching host does not send.
 *
 *     the data of --shards local             links, since Tally only reads it
 *     an argument that only the host has     a copy, since a program may write to it; or else a warning
 *
 * Neither is fetched unless the job changes it.  host.sh does the work. */

#include "cli/sync/job.h"
#include "data/messages/advice.h"

#include <stdlib.h>
#include <string.h>

#define REMEDY                                                                         \
    "if it is an output, create it on the launching host; to use each host's own, add --sync-exclude %s"

static tally_status call_link(const char *path, const char *place, const char *pattern,
                              tally_strbuf *calls)
{
    const char *variable = getenv("HOME");
    char home[TALLY_PATH_MOST], in_home[2][TALLY_PATH_MOST] = {""};

    if (!variable || !realpath(variable, home)) *home = '\0';
    for (int i = 0; i < 2; i++) {
        const char *each = i ? place : path,
                   *start =
                       variable && path_is_within(each, variable) ? variable : home;

        if (path_is_within(each, start))
            TALLY_TRY(tally_path(in_home[i], "./%s", each + strlen(start)));
    }
    sync_call(calls, "link_own", place, pattern, path, in_home[0], place, in_home[1],
              NULL);
    return TALLY_OK;
}

/* A value such as test=0.1 is no path, so the ranks report if only some data paths are absent. */
static tally_status report(size_t data_paths, const sync_host *host,
                           const json_t *replies)
{
    const char *path = fields_at(replies, "absent", 0);

    if (path && fields_at(replies, "absent", data_paths - 1))
        return TALLY_FAIL(
            FILE,
            "--shards local sends no data, and it has none at %s or at that place in its home folder",
            path);
    for (size_t i = 0;
         fields_at(replies, "reason", i) && (path = fields_at(replies, "in_place", i));
         i++)
        sync_say(
            "WARNING: host %s: the job may overwrite its own %s, and nothing is fetched from there: %s; " REMEDY,
            host->name, path, fields_at(replies, "reason", i), TALLY_QUOTED(path));
    for (size_t i = 0; (path = fields_at(replies, "copied", i)); i++)
        sync_say("host %s: the job works on a copy of its own %s; " REMEDY, host->name,
                 path, TALLY_QUOTED(path));
    return TALLY_OK;
}

tally_status sync_add_own_files(const sync_job *job, const sync_host *host)
{
    const sync_inputs *in = &job->inputs;
    char *const *absent = in->absent.words, *const *data = in->private_data.words;
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;

    for (size_t i = 0; i < in->absent.count; i += 3)
        sync_call(&calls, "copy_own", absent[i], absent[i + 1], absent[i + 2], NULL);
    for (size_t i = 0; i < in->private_data.count; i += 3)
        TALLY_TRY(call_link(data[i], data[i + 1], data[i + 2], &calls));
    if (in->is_private) sync_call(&calls, "unlink_output", in->folder, NULL);
    for (size_t i = 0; in->is_private && i < in->outputs.count; i++)
        sync_call(&calls, "unlink_output", in->outputs.words[i], NULL);
    if (*in->private_cache) sync_call(&calls, "link_cache", in->private_cache, NULL);
    if (in->is_private && in->resume)
        sync_call(&calls, "restore_lists", in->folder, NULL);
    if (in->is_private) sync_call(&calls, "note_own", "/", NULL);
    if (!calls.n) return tally_strbuf_status(&calls);
    TALLY_TRY(sync_ask(&job->record, host->name, &calls, &replies));
    return report(in->private_data.count / 3, host, replies);
}
