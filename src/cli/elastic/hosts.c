/* hosts.c — the supervisor's connections to the agents on its hosts.
 *
 * An agent is started by ssh, by srun or directly, and talks over its standard input and
 * output, so no port is opened.  mpirun shares that ssh connection, which saves a dozen round
 * trips in each restart.  With T = --host-timeout, the pause before the next attempt is
 *
 *     T / 5 * 2^attempts, at most 3 T     for a host that cannot be reached
 *     T / 5 * 2^losses, at most 60 T      for one that is lost within 6 T of each return
 *     12 T * 2^exclusions, at most 720 T  for one that makes the job fail */

#include "cli/elastic/hosts.h"

#include "base/file.h"
#include "base/system/running_clock.h"
#include "base/text.h"
#include "cli/launch/remote/credentials.h"
#include "comm/transport/file_limit.h"

#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

static const double min_connect_seconds = 20;

/* Two supervisors of one run folder get the same key, and so exclude each other. */
void hosts_open(host_table *t, const elastic_job *job, history *h)
{
    char here[TALLY_PATH_MOST] = "";

    *t = (host_table){job, h};
    random_name(t->token);
    random_name(t->key);
    /* TMPDIR may be too long for the name of a socket. */
    snprintf(t->sockets, sizeof t->sockets, "/tmp/tally-ssh-XXXXXX");
    if (job->uses_srun || !job->plan->shell.is_ssh || !mkdtemp(t->sockets))
        t->sockets[0] = '\0';
    if (!job->folder || (job->folder[0] != '/' && !getcwd(here, sizeof here))) return;
    snprintf(t->key, sizeof t->key, "%016" PRIx64,
             (uint64_t)XXH3_64bits_withSeed(job->folder, strlen(job->folder),
                                            XXH3_64bits(here, strlen(here))));
}

tally_status hosts_take_list(host_table *t, const host_list *list)
{
    TALLY_TRY(tally_array_reserve(&t->at, &t->capacity, t->count + list->count + 1,
                                  sizeof *t->at));
    EACH_HOST(h, t)
    {
        if (!h->listed) h->retry = h->attempts = h->losses = h->exclusions = 0;
        h->listed = false;
    }
    for (size_t i = 0; i < list->count; i++) {
        size_t k = 0;

        while (k < t->count && strcmp(t->at[k].entry.name, list->hosts[i].name) != 0)
            k++;
        if (k == t->count) t->count++;
        t->at[k].entry = list->hosts[i];
        t->at[k].listed = true;
    }
    tally_file_limit_raise(t->count); /* mpirun inherits it */
    return TALLY_OK;
}

/* ---- connecting ---- */

bool host_is_local(const host *h)
{
    return host_name_is_local(h->entry.name);
}

/* A remote shell joins its arguments and gives them to sh. */
static void add_word(command_line *c, bool quoted, const char *prefix, const char *word)
{
    TALLY_SCOPED_STRBUF escaped = {0};

    tally_strbuf_add_replacing(&escaped, tally_passage_of(word), "'", "'\\''");
    if (quoted)
        command_add(c, "%s'%s'", prefix, escaped.n ? (const char *)escaped.at : "");
    else
        command_add(c, "%s%s", prefix, word);
}

static void add_remote_shell(command_line *c, const host_table *t, const char *name)
{
    char options[192];
    size_t used = 0;

    tally_text_append(options, sizeof options, &used, "-oConnectTimeout=%.0f",
                      fmax(ceil(t->job->timeout), 5));
    if (t->sockets[0])
        tally_text_append(
            options, sizeof options, &used,
            " -oControlPath=%s/%%C -oControlMaster=auto -oControlPersist=no",
            t->sockets);
    shell_command(&t->job->plan->shell, name, options, c);
}

static void compose(command_line *c, const host_table *t, const host *h)
{
    const elastic_job *job = t->job;
    const char *libraries = getenv("LD_LIBRARY_PATH"),
               *mpi = getenv("TALLY_MPI_LIBRARY");
    const bool remote = !host_is_local(h);
    const bool by_shell = remote && !job->uses_srun;

    if (by_shell) {
        add_remote_shell(c, t, h->entry.name);
    } else if (remote) {
        command_add(c, "env");
        credentials_unset(&job->plan->launcher, c);
        command_add_split(
            c, "srun --overlap --nodes=1 --ntasks=1 --mpi=none --immediate=10 "
               "--job-name=tally-agent --nodelist");
        command_add(c, "%s", h->entry.name);
    }
    const size_t first = c->count;

    command_add(c, "env");
    if (libraries) add_word(c, by_shell, "LD_LIBRARY_PATH=", libraries);
    if (mpi) add_word(c, by_shell, "TALLY_MPI_LIBRARY=", mpi);
    add_word(c, by_shell, "", job->tally);
    command_add_split(c, "launch --agent");
    if (by_shell) sync_redirect(c, first);
}

static bool is_prepared(host_table *t, host *h)
{
    sync_job *sync = t->job->plan->sync;
    bool ended = false;

    if (!sync || host_is_local(h)) return true;
    if (!h->preparation.pid) h->since = tally_running_seconds();
    const tally_status status =
        h->preparation.pid
            ? sync_task_poll(&h->preparation, &ended)
            : sync_task_start(&h->preparation, sync, h->entry.name, !t->has_launched);

    if (status && status != h->unprepared)
        h->attempts = 0; /* a new cause is reported */
    if (status || ended) h->unprepared = status;
    if (status) host_fail(t, h, tally_error_sentence());
    return ended && !status;
}

tally_status host_connect(host_table *t, host *h)
{
    SCOPED_COMMAND command = {0};
    char here[TALLY_PATH_MOST];

    if (!is_prepared(t, h)) return TALLY_OK;
    if (t->job->plan->sync && host_is_local(h))
        TALLY_TRY(sync_note_local_ranks(t->job->plan->sync));
    if (!getcwd(here, sizeof here))
        return TALLY_FAIL(FILE, "the working directory no longer exists");
    compose(&command, t, h);
    TALLY_TRY(child_start_protected(&h->shell, &command, CHILD_DIALOG, SIGHUP));
    channel_open(&h->agent, h->shell.out, h->shell.in);
    channel_send(&h->agent, "{s:s, s:s, s:s, s:s, s:s?, s:s, s:b, s:b, s:f}", "type",
                 "hello", "key", t->key, "token", t->token, "directory", here, "folder",
                 t->job->folder, "checkpoint", t->job->resume.checkpoint, "resumes",
                 t->job->resumes, "temporary",
                 t->job->plan->request->has_temporary_output, "timeout",
                 t->job->timeout);
    h->state = HOST_CONNECTING;
    h->is_excluded = false;
    h->since = tally_running_seconds();
    return TALLY_OK;
}

/* ---- failures ---- */

const char *host_tend(const host_table *t, host *h)
{
    const double timeout = t->job->timeout;

    if (h->state == HOST_ABSENT) return NULL;
    /* Output of a login is no sign of an agent. */
    if (channel_tend(&h->agent, timeout) && h->state != HOST_CONNECTING) return NULL;
    if (h->agent.ended)
        return h->agent.other[0] ? h->agent.other : "the connection was closed";
    if (h->state == HOST_CONNECTING &&
        tally_running_seconds() - h->since < fmax(4 * timeout, min_connect_seconds))
        return NULL;
    return "no answer within --host-timeout";
}

void host_disconnect(host *h)
{
    channel_close(&h->agent);
    child_kill(&h->shell);
    sync_task_close(&h->preparation);
    json_decref(h->hello);
    h->hello = NULL;
    h->state = HOST_ABSENT;
    h->processes = 0;
    h->proven = false;
}

void host_fail(host_table *t, host *h, const char *reason)
{
    const double now = tally_running_seconds(), timeout = t->job->timeout;
    const double first_pause = timeout / HEARTBEATS_PER_TIMEOUT;

    if (h->state == HOST_READY) {
        if (now - h->since > 6 * timeout) h->losses = 0;
        const double pause = fmin(ldexp(first_pause, h->losses++), 60 * timeout);

        history_add(t->history, true, "host %s is lost: %s; next attempt in %.3g s",
                    h->entry.name, reason, pause);
        h->retry = now + pause;
    } else {
        if (h->attempts == 0)
            history_add(t->history, true, "host %s cannot be used yet: %s",
                        h->entry.name, reason);
        h->retry = now + fmin(ldexp(first_pause, h->attempts), 3 * timeout);
    }
    h->attempts++;
    host_disconnect(h);
}

void host_exclude(host_table *t, host *h, const char *reason)
{
    const double now = tally_running_seconds(), max_pause = 720 * t->job->timeout;

    if (now - h->since > max_pause) h->exclusions = 0;
    const double pause = fmin(ldexp(12 * t->job->timeout, h->exclusions++), max_pause);

    history_add(t->history, true, "host %s is excluded: %s; next attempt in %.0f s",
                h->entry.name, reason, pause);
    h->retry = now + pause;
    h->is_excluded = true;
    h->attempts++;
    host_disconnect(h);
}

void hosts_close(host_table *t, bool removes_folder)
{
    const double deadline = tally_running_seconds() + (t->job ? t->job->timeout : 0);

    EACH_HOST(h, t)
    channel_send(&h->agent, "{s:s, s:b}", "type", "exit", "removes", removes_folder);
    EACH_HOST(h, t)
    {
        while (h->state == HOST_READY && !child_has_ended(&h->shell) &&
               tally_running_seconds() < deadline) {
            json_decref(channel_receive(&h->agent));
            channel_tend(&h->agent, t->job->timeout);
            poll(NULL, 0, 10);
        }
        host_disconnect(h);
    }
    if (t->sockets[0]) tally_directory_remove(t->sockets);
    free(t->at);
}
