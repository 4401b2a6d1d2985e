/* legacy.c — results that release 0.6 has left on its hosts.
 *
 * It listed those hosts in a journal, ~/.cache/tally/sync/jobs/KEY.  The results become a job with
 * an empty manifest, so they replace no file but those of a run that they continue. */

#include "cli/sync/files/run_state.h"
#include "cli/sync/job.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_JOURNAL_BYTES = 16 << 20 };

static tally_status find_journal(const char *key, char path[TALLY_PATH_MOST])
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(sync_local_folder("jobs", folder));
    return tally_path(path, "%s/%s", folder, key);
}

/* The run is as it was sent unless it has been continued here since the journal's last line. */
static tally_status read_launch_state(run_state *s, const char *key, const char *folder)
{
    char path[TALLY_PATH_MOST];
    struct stat journal, metrics;

    if (find_journal(key, path) || stat(path, &journal) != 0 || !journal.st_size ||
        tally_path(path, "%s/metrics.jsonl", folder) ||
        (stat(path, &metrics) == 0 && metrics.st_mtime > journal.st_mtime))
        return TALLY_OK;
    return run_state_read(s, folder);
}

tally_status sync_adopt(const sync_installation *in, const char *name, const char *key,
                        const char *folder)
{
    SCOPED_RECORD r = SYNC_RECORD_NONE;
    SCOPED_DESCRIPTOR lock = -1;
    TALLY_SCOPED_STRBUF calls = {0};
    json_auto_t *replies = NULL;
    char id[32], state[RUN_STATE_BYTES];
    run_state sent = {0};

    snprintf(id, sizeof id, "0.6-%s", key);
    TALLY_TRY(read_launch_state(&sent, key, folder));
    TALLY_TRY(record_create(&r, id, key, "", folder, run_state_print(sent, state)));
    TALLY_TRY(sync_install(&r, in, &(sync_host){.name = name},
                           &(sync_transfer){.host = name}, &lock));
    TALLY_TRY(record_add_host(&r, name));
    sync_call(&calls, "adopt", key, folder, NULL);
    return sync_ask(&r, name, &calls, &replies);
}

tally_status sync_legacy_hosts(const char *key, command_line *hosts)
{
    TALLY_SCOPED char *text = NULL;
    char journal[TALLY_PATH_MOST];
    size_t n;

    TALLY_TRY(find_journal(key, journal));
    TALLY_TRY(tally_file_read(journal, MAX_JOURNAL_BYTES, &text, &n));
    for (char *rest = text, *name; (name = strsep(&rest, "\n"));)
        if (*name && !command_has_word(hosts, name)) command_add(hosts, "%s", name);
    return tally_arena_check(&hosts->memory, "the hosts");
}

tally_status sync_adopt_all(const sync_installation *in, const char *key,
                            const char *folder)
{
    SCOPED_COMMAND hosts = {0};
    char journal[TALLY_PATH_MOST];
    bool is_complete = true;

    TALLY_TRY(sync_legacy_hosts(key, &hosts));
    for (size_t i = 0; i < hosts.count; i++) {
        if (!sync_adopt(in, hosts.words[i], key, folder)) continue;
        sync_say("WARNING: host %s may have results of Tally 0.6: %s", hosts.words[i],
                 tally_error_sentence());
        is_complete = false;
    }
    TALLY_TRY(find_journal(key, journal));
    return !is_complete || truncate(journal, 0) == 0 ? TALLY_OK
                                                     : disk_failure("clear", journal);
}
