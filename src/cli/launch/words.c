/* words.c — the words of command lines: matching, quoting, and finding and running programs. */

#include "cli/launch/words.h"

#include "base/file.h"
#include "base/system/running_clock.h"

#include <errno.h>
#include <fnmatch.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool word_matches(const char *word, const char *patterns)
{
    char pattern[96];

    for (int used; sscanf(patterns, "%95s%n", pattern, &used) == 1; patterns += used)
        if (fnmatch(pattern, word, 0) == 0) return true;
    return false;
}

bool word_is_option(const char *word, const char *patterns)
{
    char name[64];

    if (*word != '-') return false;
    word += strspn(word, "-");
    snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "="), word);
    return word_matches(name, patterns);
}

bool word_assigns(const char *word, const char *name)
{
    return strcspn(word, "=") == strlen(name) && strncmp(word, name, strlen(name)) == 0;
}

bool text_matches(const char *text, const char *expression)
{
    regex_t compiled;

    if (regcomp(&compiled, expression,
                REG_EXTENDED | REG_ICASE | REG_NEWLINE | REG_NOSUB))
        return false;
    const bool matches = regexec(&compiled, text, 0, NULL, 0) == 0;

    regfree(&compiled);
    return matches;
}

const char *word_basename(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

const char *variable_text(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

bool command_has_word(const command_line *list, const char *word)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->words[i], word) == 0) return true;
    return false;
}

void command_add_parsed(command_line *c, const char *text)
{
    while (*(text += strspn(text, " \t"))) {
        TALLY_SCOPED_STRBUF word = {0};

        for (char quote = 0; *text && (quote || !strchr(" \t", *text)); text++)
            if (*text == quote)
                quote = 0;
            else if (!quote && strchr("'\"", *text))
                quote = *text;
            else if (*text == '\\' && quote != '\'' && text[1])
                tally_strbuf_add(&word, ++text, 1);
            else
                tally_strbuf_add(&word, text, 1);
        command_add(c, "%s", word.n ? (const char *)word.at : "");
    }
}

const char *command_quote(const command_line *c, tally_strbuf *text)
{
    for (size_t i = 0; i < c->count; i++) {
        const char *word = c->words[i];
        const char *quote =
            !*word || word_matches(word, "*[![:alnum:]_./:=,+@%^-]*") ? "'" : "";

        if (text->n) tally_strbuf_add_text(text, " ");
        tally_strbuf_add_text(text, quote);
        tally_strbuf_add_replacing(text, tally_passage_of(word), "'", "'\\''");
        tally_strbuf_add_text(text, quote);
    }
    return text->n ? text->at : "";
}

bool program_is_executable(const char *path)
{
    struct stat file;

    return stat(path, &file) == 0 && S_ISREG(file.st_mode) && access(path, X_OK) == 0;
}

bool program_find(const char *name, char *path)
{
    if (strchr(name, '/'))
        return !tally_path(path, "%s", name) && program_is_executable(path);
    for (const char *folders = getenv("PATH"); folders && *folders;) {
        const int n = (int)strcspn(folders, ":");

        if (!tally_path(path, "%.*s%s/%s", n, folders, n ? "" : ".", name) &&
            program_is_executable(path))
            return true;
        folders += n + (folders[n] == ':');
    }
    return false;
}

/* The words after env -u NAME ..., for a message. */
static char *const *skip_env(char *const *words)
{
    if (strcmp(*words, "env") != 0) return words;
    for (words++; strcmp(*words, "-u") == 0;)
        words += 2;
    return words;
}

tally_status command_capture(const command_line *c, double seconds,
                             tally_strbuf *output)
{
    const double deadline = tally_running_seconds() + seconds;
    char bytes[4096];
    child process;

    TALLY_TRY(child_start(&process, c, CHILD_DIALOG, SIGKILL));
    close(process.in);
    tally_strbuf_add_text(output, "");
    while (tally_running_seconds() < deadline) {
        const bool ended = child_has_ended(&process);
        const bool ready = poll(&(struct pollfd){process.out, POLLIN}, 1, 20) == 1;
        const ssize_t n = ready ? read(process.out, bytes, sizeof bytes) : 0;

        if (n > 0)
            tally_strbuf_add(output, bytes, (size_t)n);
        else if (ended)
            break;
        else
            poll(NULL, 0, 1);
    }
    close(process.out);
    child_kill(&process);
    TALLY_TRY(tally_strbuf_status(output));
    char *const *words = skip_env(c->words);

    if (!process.ended)
        return TALLY_FAIL(OPTION, "%s %s has not ended within %g s", words[0], words[1],
                          seconds);
    if (process.code == 0) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s %s failed with code %d: %.*s", words[0], words[1],
                      process.code, (int)strcspn(output->at, "\n"),
                      (const char *)output->at);
}

[[noreturn]] void program_exec(char *const *words)
{
    char host[256] = "";

    signal(SIGXFSZ, SIG_DFL);
    execvp(words[0], words);
    if (errno == ENOENT) execv(words[0], words); /* in this folder, as mpirun does */
    const char *reason = strerror(errno);

    gethostname(host, sizeof host - 1);
    dprintf(
        STDERR_FILENO,
        "tally launch: %s cannot be started on %s: %s; install it at the same path on every host\n",
        words[0], host, reason);
    _exit(127);
}

tally_status program_find_self(char *program)
{
    ssize_t n = readlink("/proc/self/exe", program, TALLY_PATH_MOST - 1);

    if (n < 0)
        return TALLY_FAIL(FILE, "cannot locate the tally executable: %s",
                          strerror(errno));
    program[n] = '\0';
    return TALLY_OK;
}
