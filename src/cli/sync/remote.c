/* remote.c — runs the functions of host.sh, and rsync, and reads what they print. */

#include "cli/sync/remote.h"

#include "base/system/running_clock.h"
#include "tools/console/words.h"

#include <limits.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static const unsigned char host_script[] = {
#embed "host.sh" suffix(, 0)
};
static const unsigned char requirements_script[] = {
#embed "requirements.py" suffix(, 0)
};
const char *const sync_requirements_script = (const char *)requirements_script;

enum { TICK_MS = 100 };

static const double answer_seconds = 90, progress_seconds = 5;

void sync_say(const char *format, ...)
{
    char text[2 * TALLY_PATH_MOST];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    cli_say(stderr, "tally launch: ", text);
}

/* As a control master, ssh would not exit before the sessions of others that share it. */
void sync_use_shell(const remote_shell *shell)
{
    TALLY_SCOPED_STRBUF text = {0};
    SCOPED_COMMAND c = {0};

    shell_command(shell, NULL, "-oServerAliveInterval=20 -oControlMaster=no", &c);
    setenv(SYNC_REMOTE_SHELL, command_quote(&c, &text), 1);
}

void sync_add_connection(command_line *c, const char *host)
{
    const char *shell = getenv(SYNC_REMOTE_SHELL);

    if (shell) command_add_parsed(c, shell);
    command_add(c, "%s", host);
}

/* ---- a child's output, line by line ---- */

typedef struct dialog {
    tally_passage input;
    double deadline;
    void (*take)(struct dialog *d, char *line);
    json_t *replies;
    sync_transfer *transfer;
    double reported; /* when progress was last printed */
    char line[20 * TALLY_PATH_MOST], error[400];
    size_t used;
    int code; /* -1: the deadline has passed */
} dialog;

static bool read_lines(dialog *d, int from)
{
    char bytes[PIPE_BUF];
    const ssize_t n = read(from, bytes, sizeof bytes);

    for (ssize_t i = 0; i < n; i++) {
        if (bytes[i] != '\n' && bytes[i] != '\r') {
            if (d->used + 1 < sizeof d->line) d->line[d->used++] = bytes[i];
        } else if (d->used) {
            d->line[d->used] = '\0';
            d->used = 0;
            d->take(d, d->line);
        }
    }
    return n > 0;
}

static void write_input(dialog *d, int to)
{
    const ssize_t n =
        write(to, d->input.at, d->input.n < PIPE_BUF ? d->input.n : PIPE_BUF);

    d->input = n < 0 ? (tally_passage){0}
                     : (tally_passage){d->input.at + n, d->input.n - (size_t)n};
}

/* The control master of ssh may keep the pipe open after the child has ended. */
static tally_status converse(dialog *d, const command_line *command)
{
    child c;
    bool is_open = true;

    TALLY_TRY(child_start(&c, command, CHILD_DIALOG, SIGTERM));
    void (*before)(int) = signal(SIGPIPE, SIG_IGN);

    while (tally_running_seconds() < d->deadline) {
        const bool ended = child_has_ended(&c);
        struct pollfd streams[2] = {
            {.fd = is_open ? c.out : -1, .events = POLLIN}
        };

        streams[1] = (struct pollfd){d->input.n ? c.in : -1, POLLOUT};
        if (poll(streams, 2, ended ? 0 : is_open ? TICK_MS : 1) == 0 && ended) break;
        if (streams[0].revents) is_open = read_lines(d, c.out);
        if (streams[1].revents) write_input(d, c.in);
        if (!d->input.n) disk_close(&c.in);
    }
    signal(SIGPIPE, before);
    d->code = c.ended ? c.code : -1;
    disk_close(&c.in);
    close(c.out);
    if (c.ended)
        waitpid(c.pid, NULL, 0);
    else
        child_kill(&c);
    return TALLY_OK;
}

/* The rest of a line that starts so, or NULL. */
static char *after(char *line, const char *start)
{
    return strncmp(line, start, strlen(start)) == 0 ? line + strlen(start) : NULL;
}

/* ---- host.sh ---- */

void sync_quote(tally_strbuf *text, const char *word)
{
    tally_strbuf_add_text(text, "'");
    tally_strbuf_add_replacing(text, tally_passage_of(word), "'", "'\\''");
    tally_strbuf_add_text(text, "'");
}

void sync_call(tally_strbuf *calls, const char *function, ...)
{
    va_list arguments;

    tally_strbuf_add_text(calls, "\n");
    tally_strbuf_add_text(calls, function);
    va_start(arguments, function);
    for (const char *word; (word = va_arg(arguments, const char *));) {
        tally_strbuf_add_text(calls, " ");
        sync_quote(calls, word);
    }
    va_end(arguments);
}

/* Once a host is working, only the remote shell decides whether it is lost. */
static void take_reply(dialog *d, char *line)
{
    char *field = after(line, SYNC_REPLY_TAG);
    const char *message = after(line, "tally launch: ");

    if (!field) {
        snprintf(d->error, sizeof d->error, "%s", message ? message : line);
        return;
    }
    if (after(field, "working ")) d->deadline = (double)INFINITY;
    fields_add_line(d->replies, field);
}

tally_status sync_run(const char *host, const char *command, const tally_strbuf *input,
                      json_t **replies)
{
    SCOPED_COMMAND c = {0};
    dialog d = {.input = tally_strbuf_text(input),
                .deadline = tally_running_seconds() + answer_seconds,
                .take = take_reply};

    TALLY_TRY(tally_strbuf_status(input));
    if (host) sync_add_connection(&c, host);
    command_add(&c, "%s", command);
    d.replies = *replies = json_object();
    TALLY_TRY(converse(&d, &c));
    if (*fields_last(*replies, "done")) return TALLY_OK;
    if (d.code < 0)
        snprintf(d.error, sizeof d.error, "no answer within %g s", answer_seconds);
    if (host && (d.code <= 0 || d.code == 255))
        return TALLY_FAIL(NETWORK, "it cannot be reached: %s; try: ssh %s true",
                          d.error, host);
    return TALLY_FAIL(FILE, "%s", d.error);
}

tally_status sync_ask(const sync_record *job, const char *host,
                      const tally_strbuf *calls, json_t **replies)
{
    TALLY_SCOPED_STRBUF script = {0};
    char name[96];

    tally_strbuf_add_text(&script, "id=");
    sync_quote(&script, job ? job->id : "none");
    tally_strbuf_add_text(&script, " cache=" SYNC_CACHES);
    sync_quote(&script, job ? record_text(job, "cache") : sync_cache_name(name));
    tally_strbuf_add_text(&script, "\n");
    tally_strbuf_add_text(&script, (const char *)host_script);
    tally_strbuf_add_text(&script, "{");
    tally_strbuf_add_text(&script, tally_strbuf_text(calls).at);
    tally_strbuf_add_text(&script, "\nreply done yes; exit; } </dev/null\n");
    TALLY_TRY(tally_strbuf_status(calls));
    return sync_run(host, "sh", &script, replies);
}

/* ---- rsync ---- */

/* A progress line is "  1238099  45%  146.38MB/s  0:00:08".  The first error is the cause. */
static void take_of_rsync(dialog *d, char *line)
{
    const char *files = after(line, "Number of regular files transferred: "),
               *bytes = after(line, "Total transferred file size: ");
    char done[24], percent[4], speed[24], size[CLI_QUANTITY_MOST];
    const double now = tally_running_seconds();

    if (files) d->transfer->files += strtoull(files, NULL, 10);
    if (bytes) d->transfer->bytes += strtoull(bytes, NULL, 10);
    if (!*d->error &&
        (after(line, "rsync") || after(line, "ssh") || after(line, "tally")))
        snprintf(d->error, sizeof d->error, "%s", line);
    if (now - d->reported < progress_seconds ||
        sscanf(line, " %23[0-9] %3[0-9]%% %23s", done, percent, speed) != 3)
        return;
    d->reported = now;
    sync_say("host %s: %s: %s, %s%%, %s", d->transfer->host, d->transfer->activity,
             cli_words_bytes(strtod(done, NULL), size), percent, speed);
}

tally_status sync_rsync(const command_line *arguments, const tally_strbuf *names,
                        sync_transfer *transfer)
{
    enum { VANISHED = 24 };

    SCOPED_COMMAND c = {0};
    char tally[TALLY_PATH_MOST];
    TALLY_SCOPED_STRBUF quoted = {0};
    dialog d = {.input = tally_strbuf_text(names),
                .deadline = (double)INFINITY,
                .take = take_of_rsync,
                .transfer = transfer,
                .reported = tally_running_seconds()};

    TALLY_TRY(tally_arena_check(&arguments->memory, "the arguments of rsync"));
    TALLY_TRY(tally_strbuf_status(names));
    TALLY_TRY(program_find_self(tally));
    tally_strbuf_add_replacing(&quoted, tally_passage_of(tally), "\"", "\"\"");
    command_add_split(
        &c,
        "env -u RSYNC_ICONV -u RSYNC_PARTIAL_DIR "
        "rsync --files-from=- --from0 --compress --protect-args "
        "--timeout=300 --no-inc-recursive --no-human-readable --info=progress2,stats2 --outbuf=N");
    command_add(&c, "--rsh=\"%s\" launch --sync-pipe %s", tally_strbuf_text(&quoted).at,
                transfer->host);
    command_add_all(&c, arguments->words, arguments->count);
    TALLY_TRY(converse(&d, &c));
    if (d.code == 0 || d.code == VANISHED) return TALLY_OK;
    return TALLY_FAIL(FILE, "%s failed with code %d: %s", transfer->activity, d.code,
                      d.error);
}
