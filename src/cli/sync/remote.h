/* remote.h — runs the functions of host.sh, Tally and rsync on another host. */

#ifndef TALLY_CLI_SYNC_REMOTE_H
#define TALLY_CLI_SYNC_REMOTE_H

#include "cli/launch/shell.h"
#include "cli/sync/record.h"

/* The folder of the caches, as an expression of sh; the name of the cache follows. */
#define SYNC_CACHES "\"${XDG_CACHE_HOME:-$HOME/.cache}\"/tally/sync/"

extern const char *const sync_requirements_script;

void sync_say(const char *format, ...) TALLY_PRINTF(1, 2);

/* Sets the remote shell of this process and its children. */
void sync_use_shell(const remote_shell *shell);

/* Appends it, with limits on its waits, and the host. */
void sync_add_connection(command_line *c, const char *host);

/* Appends a word in the quotes of sh. */
void sync_quote(tally_strbuf *text, const char *word);

/* Appends the call of a function of host.sh; the arguments end with NULL. */
__attribute__((sentinel)) void sync_call(tally_strbuf *calls, const char *function,
                                         ...);

/* Makes the calls for a job, which may be NULL, on a host, or on this one if that is NULL.  The
 * caller releases *replies (files/fields.h). */
tally_status sync_ask(const sync_record *job, const char *host,
                      const tally_strbuf *calls, json_t **replies);

/* Runs a command on a host, or here if that is NULL, and collects its replies.  It has no
 * special characters. */
tally_status sync_run(const char *host, const char *command, const tally_strbuf *input,
                      json_t **replies);

typedef struct sync_transfer {
    const char *host;
    const char *activity;  /* for progress lines: "copying Tally" */
    uint64_t files, bytes; /* each rsync adds those that it has copied */
} sync_transfer;

/* Copies the files with these names, each of which ends with a NUL.  A path must begin with a slash:
 * rsync skips names that begin with # or ;.  In the arguments, "host:" stands for the host. */
tally_status sync_rsync(const command_line *arguments, const tally_strbuf *names,
                        sync_transfer *transfer);

#endif
