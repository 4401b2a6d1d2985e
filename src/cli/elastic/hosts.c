/* hosts.c — the supervisor's connections to the agents on its hosts.
 *
 * An agent is started by ssh, by srun or directly, and talks over its standard input and
 * output, so no port is opened.  mpirun shares that ssh connection, which saves a dozen round
 * trips in each restart.  With T = --host-timeout, the pause before the next attempt is
 *
 *     T / 5 * 2^attempts, at most 3 T     for a host that cannot be reached
 *     T / 5 * 2^losses, at most 60 T      for one that is lost within 6 T of each return */

#include "cli/elastic/hosts.h"

#include "base/file.h"
#include "base/system/clock.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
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

static bool uses_ssh(const elastic_job *job)
{
    SCOPED_COMMAND c = {0};

    if (!job->remote_shell) return !discovery_in_slurm();
    command_add_split(&c, job->remote_shell);
    const char *slash = c.count ? strrchr(c.words[0], '/') : NULL;

    return c.count && strcmp(slash ? slash + 1 : c.words[0], "ssh") == 0;
}

/* Two supervisors of one run folder get the same key, and so exclude each other. */
void hosts_open(host_table *t, const elastic_job *job, history *h)
{
    char here[TALLY_PATH_MOST] = "";

    *t = (host_table){job, h};
    random_name(t->token);
    random_name(t->key);
    /* TMPDIR may be too long for the name of a socket. */
    snprintf(t->sockets, sizeof t->sockets, "/tmp/tally-ssh-XXXXXX");
    if (!uses_ssh(job) || !mkdtemp(t->sockets)) t->sockets[0] = '\0';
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
        if (!h->listed) h->retry = h->attempts = h->losses = 0;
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
    return TALLY_OK;
}

uint64_t host_slots(const host *h)
{
    return h->entry.slots ? h->entry.slots
                          : (uint64_t)message_number(h->hello, "cores");
}

const char *host_address(const host *h)
{
    const char *at = strchr(h->entry.name, '@');

    return at ? at + 1 : h->entry.name;
}

/* ---- connecting ---- */

static bool is_own_address(const char *name)
{
    struct ifaddrs *all = NULL;
    struct in_addr address;
    bool found = false;

    if (inet_pton(AF_INET, name, &address) != 1 || getifaddrs(&all) != 0) return false;
    for (const struct ifaddrs *each = all; each; each = each->ifa_next) {
        struct sockaddr_in own;

        if (!each->ifa_addr || each->ifa_addr->sa_family != AF_INET) continue;
        memcpy(&own, each->ifa_addr, sizeof own);
        found |= own.sin_addr.s_addr == address.s_addr;
    }
    freeifaddrs(all);
    return found;
}

bool host_is_local(const host *h)
{
    char own[HOST_NAME_BYTES] = "";

    gethostname(own, sizeof own - 1);
    if (strcmp(h->entry.name, own) == 0) return true;
    own[strcspn(own, ".")] = '\0';
    return strcmp(h->entry.name, own) == 0 || strcmp(h->entry.name, "localhost") == 0 ||
           is_own_address(h->entry.name);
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

void hosts_remote_shell(const host_table *t, command_line *c)
{
    command_add_split(c, t->job->remote_shell ? t->job->remote_shell : "ssh");
    if (t->sockets[0]) command_add(c, "-oControlPath=%s/%%C", t->sockets);
}

static void add_remote_shell(command_line *c, const host_table *t, const char *name)
{
    hosts_remote_shell(t, c);
    if (t->sockets[0]) command_add_split(c, "-oControlMaster=auto -oControlPersist=no");
    if (uses_ssh(t->job)) {
        command_add_split(c, "-T -x -o BatchMode=yes -o");
        command_add(c, "ConnectTimeout=%.0f", fmax(ceil(t->job->timeout), 5));
    }
    command_add(c, "%s", name);
}

static void compose(command_line *c, const host_table *t, const host *h)
{
    const elastic_job *job = t->job;
    const char *libraries = getenv("LD_LIBRARY_PATH"),
               *mpi = getenv("TALLY_MPI_LIBRARY");
    const bool remote = !host_is_local(h);
    const bool by_shell = remote && (job->remote_shell || !discovery_in_slurm());

    if (by_shell) {
        add_remote_shell(c, t, h->entry.name);
    } else if (remote) {
        command_add_split(
            c, "srun --overlap --nodes=1 --ntasks=1 --mpi=none --immediate=10 "
               "--job-name=tally-agent --nodelist");
        command_add(c, "%s", h->entry.name);
    }
    command_add_split(c, "env OPENBLAS_NUM_THREADS=1");
    if (libraries) add_word(c, by_shell, "LD_LIBRARY_PATH=", libraries);
    if (mpi) add_word(c, by_shell, "TALLY_MPI_LIBRARY=", mpi);
    add_word(c, by_shell, "", job->tally);
    command_add_split(c, "launch --agent");
}

tally_status host_connect(host_table *t, host *h)
{
    SCOPED_COMMAND command = {0};
    char here[TALLY_PATH_MOST];

    if (!getcwd(here, sizeof here))
        return TALLY_FAIL(FILE, "the working directory no longer exists");
    compose(&command, t, h);
    TALLY_TRY(child_start(&h->shell, &command, CHILD_DIALOG, SIGTERM));
    channel_open(&h->agent, h->shell.out, h->shell.in);
    channel_send(&h->agent, "{s:s, s:s, s:s, s:s, s:s?, s:b, s:f}", "type", "hello",
                 "key", t->key, "token", t->token, "directory", here, "folder",
                 t->job->folder, "resumes", t->job->resumes, "timeout",
                 t->job->timeout);
    h->state = HOST_CONNECTING;
    h->since = tally_monotonic_seconds();
    return TALLY_OK;
}

/* ---- failures ---- */

const char *host_tend(const host_table *t, host *h)
{
    const double timeout = t->job->timeout;

    if (h->state == HOST_ABSENT || channel_tend(&h->agent, timeout)) return NULL;
    if (h->agent.ended)
        return h->agent.other[0] ? h->agent.other : "the connection was closed";
    if (h->state == HOST_CONNECTING &&
        tally_monotonic_seconds() - h->since < fmax(4 * timeout, min_connect_seconds))
        return NULL;
    return "no answer within --host-timeout";
}

void host_disconnect(host *h)
{
    channel_close(&h->agent);
    child_kill(&h->shell);
    json_decref(h->hello);
    h->hello = NULL;
    h->state = HOST_ABSENT;
    h->processes = 0;
    h->proven = false;
}

void host_fail(host_table *t, host *h, const char *reason)
{
    const double now = tally_monotonic_seconds(), timeout = t->job->timeout;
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

void hosts_close(host_table *t)
{
    const double deadline = tally_monotonic_seconds() + (t->job ? t->job->timeout : 0);

    EACH_HOST(h, t) channel_send(&h->agent, "{s:s}", "type", "exit");
    EACH_HOST(h, t)
    {
        while (h->state == HOST_READY && !child_has_ended(&h->shell) &&
               tally_monotonic_seconds() < deadline) {
            json_decref(channel_receive(&h->agent));
            channel_tend(&h->agent, t->job->timeout);
            poll(NULL, 0, 10);
        }
        host_disconnect(h);
    }
    if (t->sockets[0]) tally_directory_remove(t->sockets);
    free(t->at);
}
