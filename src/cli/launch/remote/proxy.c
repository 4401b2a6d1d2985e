/* proxy.c — `tally launch --shell`, which mpirun calls in place of the remote shell.
 *
 * Open MPI splits the shell's command at colons and blanks, and version 4 cuts USER@10.0.0.2 at
 * the first dot.  It does not quote the path of its daemon.  Where that matters, the proxy takes the
 * command, the users and that path from its environment.  It also raises the limit of open files
 * for Hydra's daemon, which has no setting for that. */

#include "cli/launch/remote/proxy.h"

#include "cli/elastic/roles.h"
#include "cli/sync/sync.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Blocks SIGTERM in the remote shell and, where env can, in MPI's daemon, which would kill the
 * ranks of an elastic job before they have saved.  first: the index of the remote command. */
static void protect_daemon(command_line *c, size_t first)
{
    static const char script[] =
        "run=\"env --block-signal=TERM bash --norc -c\"; "
        "case $SHELL in *csh) ;; *) $run : 2>/dev/null && exec $run \"$0\" ;; esac; "
        "exec \"${SHELL:-sh}\" -c \"$0\"";
    SCOPED_COMMAND outer = {0};
    TALLY_SCOPED_STRBUF inner = {0};
    TALLY_SCOPED_STRBUF text = {0};

    for (size_t i = first; i < c->count; i++) {
        tally_strbuf_add_text(&inner, " ");
        tally_strbuf_add_text(&inner, c->words[i]);
    }
    command_add_split(&outer, "sh -c");
    command_add(&outer, "%s", script);
    command_add(&outer, "%s", tally_strbuf_text(&inner).at);
    while (c->count > first)
        c->words[--c->count] = NULL;
    command_add(c, "%s", command_quote(&outer, &text));
    child_mask_sigterm(SIG_BLOCK);
}

/* Appends a word of mpirun's remote command, and quotes the prefix wherever mpirun has not. */
static void add_remote_word(command_line *c, const char *word, const char *prefix)
{
    TALLY_SCOPED_STRBUF text = {0};

    for (bool is_quoted = false; *word;)
        if (prefix && !is_quoted && strncmp(word, prefix, strlen(prefix)) == 0) {
            /* --sync looks for the prefix, which an escaped apostrophe would hide. */
            const bool expands = strpbrk(prefix, "\"`$\\") != NULL;

            tally_strbuf_add_text(&text, expands ? "'" : "\"");
            tally_strbuf_add_replacing(&text, tally_passage_of(prefix), "'",
                                       expands ? "'\\''" : "'");
            tally_strbuf_add_text(&text, expands ? "'" : "\"");
            word += strlen(prefix);
        } else {
            is_quoted ^= *word == '"';
            tally_strbuf_add(&text, word++, 1);
        }
    command_add(c, "%s", text.n ? (const char *)text.at : "");
    c->memory.failed |= text.failed;
}

tally_status shell_proxy(size_t count, char *const *words)
{
    const char *shell = getenv(PROXY_COMMAND), *users = getenv(PROXY_LOGINS);
    SCOPED_COMMAND command = {0};
    SCOPED_COMMAND logins = {0};
    size_t at = 0;

    while (at < count && words[at][0] == '-')
        at++;
    if (!shell || at == count)
        return TALLY_FAIL(OPTION, "--shell is internal; did you mean --remote-shell?");
    const char *host = words[at];

    command_add_parsed(&logins, users ? users : "");
    for (size_t i = 0; i < logins.count; i++)
        if (strcmp(host_without_user(logins.words[i]), host) == 0)
            host = logins.words[i];
    command_add_parsed(&command, shell);
    command_add(&command, "%s", host);
    const size_t first = command.count;

    if (getenv(PROXY_HYDRA))
        command_add(&command, "sh -c 'ulimit -Sn \"$(ulimit -Hn)\"; exec \"$@\"' sh");
    while (++at < count)
        add_remote_word(&command, words[at], variable_text(PROXY_PREFIX));
    sync_translate(&command, first);
    if (getenv(ELASTIC_LAUNCH)) protect_daemon(&command, first);
    sync_redirect(&command, first);
    TALLY_TRY(tally_arena_check(&command.memory, "the remote shell"));
    /* What a login prints is not the job's output. */
    dup2(STDERR_FILENO, STDOUT_FILENO);
    program_exec(command.words);
}
