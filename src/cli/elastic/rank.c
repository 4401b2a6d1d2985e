/* rank.c — what the rank wrapper does in an elastic job.
 *
 * It joins the launch at its host's agent, starts the program once all have joined, and reports
 * how it ends.  If the agent refuses it or falls silent, it kills its process group.
 *
 * `tally train` gets a socket (run/elastic/supervision.h).  Other programs get the variables of
 * torchrun, and SIGTERM before a restart. */

#include "base/system/liveness.h"
#include "base/system/route.h"
#include "base/system/running_clock.h"
#include "cli/elastic/channel.h"
#include "cli/elastic/roles.h"
#include "cli/launch/words.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/network.h"
#include "run/elastic/supervision.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TICK_MS = 50 };

typedef struct rank {
    channel agent;
    channel training; /* to tally train; closed for other programs */
    int64_t launch;
    uint64_t number;
    double timeout;
    double stall_timeout; /* for which the program may be stopped; 0: no limit */
    double last_running;  /* when it was last seen not to be */
    pid_t pid;            /* of the program */
    bool trains;
} rank;

/* ---- joining ---- */

/* Finds a free port for MASTER_PORT.  Nothing listens on it here. */
static int free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t length = sizeof address;
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (probe < 0) return 0;
    if (bind(probe, (const struct sockaddr *)&address, length) == 0)
        getsockname(probe, (struct sockaddr *)&address, &length);
    close(probe);
    return ntohs(address.sin_port);
}

/* The address at which the other hosts reach this one, for MASTER_ADDR.  text has HOST_NAME_MAX
 * + 1 bytes. */
static const char *own_address(char *text)
{
    const char *selected = getenv(TALLY_INTERFACE_ADDRESS);
    tally_interface first;

    if (selected) return selected;
    text[0] = '\0';
    if (!getenv("SLURM_JOB_ID") &&
        tally_route_local_bridges(text, HOST_NAME_MAX, &first))
        return inet_ntop(AF_INET, &first.address, text, HOST_NAME_MAX);
    gethostname(text, HOST_NAME_MAX + 1);
    return text;
}

static tally_status join(rank *r)
{
    char key[17], token[17], host[HOST_NAME_MAX + 1], *rest = getenv(ELASTIC_LAUNCH);
    struct sockaddr_un address;
    int used = 0;

    if (!rest || sscanf(rest, "%16s %16s %n", key, token, &used) != 2)
        return TALLY_FAIL(OPTION, "--rank is internal; use tally launch --elastic");
    r->launch = strtoll(rest + used, &rest, 10);
    r->timeout = (double)strtoll(rest, NULL, 10) / 1000;
    const socklen_t length = agent_address(key, &address);
    const int link = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool connected =
        link >= 0 && connect(link, (const struct sockaddr *)&address, length) == 0;

    if (link >= 0) channel_open(&r->agent, link, link);
    if (!connected || !agent_peer(link))
        return TALLY_FAIL(NETWORK, "this host has no agent of the job's supervisor");
    tally_launcher_rank(getenv, &r->number);
    channel_send(&r->agent, "{s:s, s:s, s:I, s:I, s:i, s:s}", "type", "joined", "token",
                 token, "launch", (json_int_t)r->launch, "rank", (json_int_t)r->number,
                 "port", r->number == 0 ? free_port() : 0, "address",
                 own_address(host));
    return TALLY_OK;
}

/* ---- starting the program ---- */

static void set_number(const char *name, int64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRId64, value);
    setenv(name, text, 1);
}

static void set_variables(json_t *variables)
{
    const char *name;
    json_t *value;

    json_object_foreach(variables, name, value)
    {
        if (json_is_string(value))
            setenv(name, json_string_value(value), 1);
        else
            set_number(name, json_integer_value(value));
    }
}

static void set_torchrun_variables(const rank *r, json_t *start)
{
    const char *local = getenv("OMPI_COMM_WORLD_LOCAL_RANK");

    if (!local) local = getenv("MPI_LOCALRANKID");
    if (!local) local = getenv("SLURM_LOCALID");
    setenv("LOCAL_RANK", local ? local : "0", 1);
    set_number("RANK", (int64_t)r->number);
    set_number("ROLE_RANK", (int64_t)r->number);
    set_variables(json_object_get(start, "variables"));
}

static void set_supervision(const rank *r, const json_t *start, int socket)
{
    char text[128 + MAX_ESTIMATES_BYTES];

    snprintf(text, sizeof text, "%d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %s",
             socket, r->launch, message_number(start, "saved"),
             message_number(start, "seconds"), message_number(start, "failures"),
             tally_json_text_at(start, "estimates"));
    setenv(TALLY_SUPERVISION, text, 1);
    set_variables(json_object_get(start, "environment"));
    setenv(TALLY_PRECONNECT, "1", 1);
    fcntl(socket, F_SETFD, 0);
}

[[noreturn]] static void become(char *const *words, pid_t parent)
{
    child_reset_signals();
    child_mask_sigterm(SIG_UNBLOCK);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(1);
    program_exec(words);
}

static tally_status start_program(rank *r, json_t *start, char *const *words)
{
    const pid_t parent = getpid();
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return TALLY_FAIL(NETWORK, "cannot open a Unix socket: %s", strerror(errno));
    r->trains = !json_object_get(start, "variables");
    r->stall_timeout = json_number_value(json_object_get(start, "stall_timeout"));
    r->last_running = tally_running_seconds();
    unsetenv(ELASTIC_LAUNCH);
    if (r->trains)
        set_supervision(r, start, pair[1]);
    else
        set_torchrun_variables(r, start);
    r->pid = fork();
    if (r->pid == 0) become(words, parent);
    close(pair[1]);
    channel_open(&r->training, pair[0], pair[0]);
    if (r->pid > 0) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "cannot start %s: %s", words[0], strerror(errno));
}

/* ---- while it runs ---- */

static tally_status take(rank *r, json_t *message, char *const *words)
{
    const char request = (char)message_number(message, "value");

    if (message_is(message, "start") && !r->pid)
        return start_program(r, message, words);
    if (!r->pid) return TALLY_OK;
    if (message_is(message, "status") && r->trains) kill(r->pid, SIGUSR2);
    if (message_is(message, "stop") && !r->trains) kill(r->pid, SIGTERM);
    if (message_is(message, "stop") && r->trains)
        send(r->training.out, &request, 1, MSG_NOSIGNAL);
    return TALLY_OK;
}

/* A suspension of the whole job stops this process too, and with it the clock. */
static void kill_if_stalled(rank *r)
{
    const double now = tally_running_seconds();

    if (!tally_process_is_stopped((uint64_t)r->pid)) r->last_running = now;
    if (now - r->last_running < r->stall_timeout) return;
    fprintf(stderr,
            "tally launch: process %" PRIu64
            " has been stopped for %g s (--stall-timeout), and is replaced\n",
            r->number, r->stall_timeout);
    kill(r->pid, SIGKILL);
    r->stall_timeout = 0;
}

static tally_status attend(rank *r, char *const *words, int *status)
{
    for (bool ended = false; !ended;) {
        struct pollfd inputs[] = {
            {r->agent.in,                                                  POLLIN},
            {r->training.open && !r->training.ended ? r->training.in : -1, POLLIN}
        };

        poll(inputs, 2, TICK_MS);
        ended = r->pid > 0 && waitpid(r->pid, status, WNOHANG) == r->pid;
        for (json_t *next; (next = channel_receive(&r->training)); json_decref(next))
            channel_send(&r->agent, "O", next);
        for (json_t *next; !ended && (next = channel_receive(&r->agent));) {
            json_auto_t *message = next;

            TALLY_TRY(take(r, message, words));
        }
        if (!ended && r->stall_timeout > 0) kill_if_stalled(r);
        if (!ended && !channel_tend(&r->agent, r->timeout)) kill(0, SIGKILL);
    }
    return TALLY_OK;
}

/* A stop is no failure that mpirun should explain. */
static int report_end(rank *r, int status)
{
    if (WIFSIGNALED(status)) {
        channel_send(&r->agent, "{s:s, s:i}", "type", "exited", "signal",
                     WTERMSIG(status));
        return 128 + WTERMSIG(status);
    }
    channel_send(&r->agent, "{s:s, s:i}", "type", "exited", "value",
                 WEXITSTATUS(status));
    return r->trains && WEXITSTATUS(status) == TALLY_STOPPED ? 0 : WEXITSTATUS(status);
}

tally_status elastic_rank(char *const *words, int *code)
{
    /* mpirun sends these to the process group, and so to the program too. */
    static const int ignored[] = {SIGPIPE, SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    rank r = {0};
    int ending = 0;

    setpgid(0, 0);
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        signal(ignored[i], SIG_IGN);
    tally_status status = join(&r);

    if (!status) status = attend(&r, words, &ending);
    if (!status) *code = report_end(&r, ending);
    channel_close(&r.agent);
    channel_close(&r.training);
    return status;
}

void elastic_warn_if_hidden(void)
{
    const char *number = getenv("RANK");

    if (getenv("TORCHELASTIC_RUN_ID") && tally_launcher_present(getenv) && number &&
        strcmp(number, "0") == 0)
        fputs(
            "tally launch: warning: --elastic does not see tally train inside a script, and will not resume it; "
            "write: tally launch --elastic [WRAPPER] tally train ...\n",
            stderr);
}
