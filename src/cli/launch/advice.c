/* advice.c — the launcher's warnings, and its advice when mpirun fails.
 *
 * The advice depends on the wording of mpirun and ssh; no exit code does. */

#include "cli/launch/advice.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_SCRIPT_BYTES = 1 << 22, MAX_NAMED_HOSTS = 8 };

TALLY_PRINTF(1, 2) static void say(const char *format, ...)
{
    char text[2048];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    fprintf(stderr, "tally launch: %s\n", text);
}

/* A script for torchrun that does not use Tally sees no ranks. */
static bool needs_torchrun(const command_line *program)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    return program->count > 1 &&
           word_matches(word_basename(program->words[0]), "python*") &&
           word_matches(program->words[1], "*.py") &&
           !tally_file_read(program->words[1], MAX_SCRIPT_BYTES, &text, &n) &&
           word_matches(
               text, "*torch.distributed* *accelerate* *lightning* *transformers*") &&
           !word_matches(text, "*tally* *mpi4py* *OMPI_* *PMI_*");
}

void advise_on_plan(const launch_plan *p)
{
    const launch_request *r = p->request;
    char *const *words = r->program.words;

    if (r->link && !p->is_placed) say("WARNING: --link has no effect on one host");
    if (p->ranks != 1 && needs_torchrun(&r->program))
        say("WARNING: %s does not use Tally, so each process may train alone; run it as: %s -m tally.torch %s",
            words[1], words[0], words[1]);
    if (p->launcher.kind != LAUNCHER_OTHER && p->launcher.kind != LAUNCHER_SRUN) return;
    if (r->interface)
        say("WARNING: --interface applies to the ranks, but not to the connections of %s itself",
            p->launcher.command);
    if (p->binding == BINDING_NONE && p->launcher.kind == LAUNCHER_OTHER)
        say("the options of %s are unknown, so its own binding applies; -n auto binds the ranks of one host",
            p->launcher.command);
}

void advise_on_slow_start(const launch_plan *p)
{
    const host_list *list = &p->hosts.list;
    SCOPED_COMMAND names = {0};
    TALLY_SCOPED_STRBUF text = {0};

    for (size_t i = 0; i < list->count && names.count <= MAX_NAMED_HOSTS; i++)
        if (!host_name_is_local(list->hosts[i].name))
            command_add(&names, "%s",
                        names.count < MAX_NAMED_HOSTS ? list->hosts[i].name : "...");
    say("mpirun is still waiting for one of the hosts %s: a login may hang (try: ssh HOST true), "
        "or a firewall may block its TCP connection back to this host (--interface selects another network)",
        command_quote(&names, &text));
}

/* What follows a phrase, or "". */
static const char *after(const char *text, const char *phrase)
{
    const char *at = strstr(text, phrase);

    return at ? at + strlen(phrase) : "";
}

static bool explain_ssh(const char *errors)
{
    const char *denied = strstr(errors, ": Permission denied (");
    char host[HOST_NAME_BYTES],
        reason[HOST_NAME_BYTES + 64] = "its name does not resolve";

    if (denied) {
        const char *name = denied;

        while (name > errors && !strchr("\n @", name[-1]))
            name--;
        snprintf(host, sizeof host, "%.*s", (int)(denied - name), name);
        snprintf(reason, sizeof reason,
                 "ssh needs a password or another key (ssh-copy-id %s)", host);
    } else if (sscanf(after(errors, "ssh: connect to host "),
                      "%255s port %*s %255[^\r\n]", host, reason) != 2 &&
               sscanf(after(errors, "ssh: Could not resolve hostname "), "%255[^:]",
                      host) != 1) {
        return false;
    }
    say("host %s cannot be reached: %s; try: ssh %s true", host, reason, host);
    return true;
}

static void explain_slots(const launch_plan *p)
{
    char n[24] = "K";

    if (p->ranks) snprintf(n, sizeof n, "%" PRIu64, p->ranks);
    if (getenv("SLURM_JOB_ID"))
        say("the job has fewer tasks than -n %s: request more from Slurm (sbatch --ntasks=%s), "
            "or share their cores: %s",
            n, n,
            p->launcher.kind == LAUNCHER_SRUN ? "--overcommit" : "--oversubscribe");
    else if (p->hosts.source && p->hosts.source[0] != '-')
        say("%s offers fewer slots than -n %s: request more, or share their cores: --oversubscribe",
            p->hosts.source, n);
    else
        say("the hosts offer fewer slots than -n %s: give them more (slots=K in the host file, "
            "--host NAME:K), or share their cores: --oversubscribe",
            n);
}

void advise_on_failure(const launch_plan *p, const char *errors)
{
    char host[HOST_NAME_BYTES];

    if (explain_ssh(errors)) return;
    if (strstr(errors, "There are not enough slots available") ||
        strstr(errors, "More processors requested than permitted"))
        explain_slots(p);
    else if (strstr(errors, "output directive is not recognized"))
        say("--output before the command is an option of mpirun; that of train goes after train");
    else if (strstr(errors, "Host key verification failed"))
        say("ssh does not know the key of a host: connect to each of them once");
    else if (strstr(errors, "unable to reliably start one or more daemons") ||
             word_matches(errors, "*[op]rted:*not?found* *[op]rted:?No?such?file*"))
        say("a host was reached, but mpirun's daemon did not start there: the same Open MPI "
            "must be on PATH of all hosts; try: ssh HOST mpirun --version");
    else if (strstr(errors, "unable to find the specified executable") ||
             word_matches(after(errors, "application as it could not "),
                          "find* access*"))
        say("%s cannot be started on %s: install it at the same path on every host",
            p->request->program.words[0],
            sscanf(after(errors, "Node:"), "%255s", host) == 1 ? host : "every host");
}

/* Open MPI and its child both set the child's process group, and the parent gets EACCES if it comes
 * second.  Under --survive ranks exit without MPI_Finalize, and the PMIx of Open MPI 4 then
 * reports a bad parameter for each remote one.  Such a line is written in one piece. */
size_t advice_filter(char *bytes, size_t n)
{
    char text[512];

    for (char *line = bytes, *end;
         (end = memchr(line, '\n', n - (size_t)(line - bytes)));) {
        const size_t length = (size_t)(end - line) + 1;

        snprintf(text, sizeof text, "%.*s", (int)length - 1, line);
        if (word_matches(
                text,
                "[[]*plm:?sh:?Warning:?setpgid(*)?failed?in?parent*(13) "
                "[[]*PMIX?ERROR:?BAD-PARAM?in?file*/pmix_event_notification.c?at?line*")) {
            n -= length;
            memmove(line, line + length, n - (size_t)(line - bytes));
        } else {
            line += length;
        }
    }
    return n;
}
