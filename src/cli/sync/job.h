/* job.h — what the files of this folder share. */

#ifndef TALLY_CLI_SYNC_JOB_H
#define TALLY_CLI_SYNC_JOB_H

#include "base/strbuf.h"
#include "cli/sync/contents.h"
#include "cli/sync/sync.h"

#include <jansson.h>

struct sync_job {
    const launch_plan *plan;
    command_line program; /* with the path of the executable */
    command_line hosts;   /* of the plan, without this one */
    sync_installation installation;
    sync_inputs inputs;
    file_set run;        /* the run folder, if this host has it */
    char cache[160];     /* of any host, as an expression of sh */
    char key[17];        /* of the run folder, or else of the working directory */
    char *requirements;  /* of Python: requirements.py; NULL: none are known */
    int journal;         /* a file that lists the hosts with unfetched results */
    bool has_ended_well; /* its last checkpoint is complete */
};

/* What the check has found. */
typedef struct sync_host {
    const char *name;
    char cache[TALLY_PATH_MOST];
    char python[TALLY_PATH_MOST]; /* "": there is none */
    bool unfetched;               /* it has results of an earlier launch */
} sync_host;

/* ---- remote.c ---- */

extern const char sync_requirements_script[];

void sync_say(const char *format, ...) TALLY_PRINTF(1, 2);

#define REMOTE_SHELL "TALLY_LAUNCH_SYNC_SHELL"

/* Appends the user's remote shell, with limits on its waits, and the host. */
void sync_add_connection(command_line *c, const char *host);

/* Appends a word in the quotes of sh. */
void sync_quote(tally_strbuf *text, const char *word);

/* Appends the call of a function of host.sh; the arguments end with NULL. */
__attribute__((sentinel)) void sync_call(tally_strbuf *calls, const char *function,
                                         ...);

/* Makes the calls on a host, or on this one if that is NULL.  The caller releases *replies, an
 * object with an array of strings for each name. */
tally_status sync_ask(const sync_job *job, const char *host, const tally_strbuf *calls,
                      json_t **replies);

/* The last reply of that name, or "". */
const char *sync_reply(const json_t *replies, const char *name);

typedef struct sync_transfer {
    const char *host;
    const char *activity;  /* for progress lines: "copying Tally" */
    uint64_t files, bytes; /* each rsync adds those that have changed */
} sync_transfer;

/* In the arguments, "host:" stands for the host. */
tally_status sync_rsync(const sync_job *job, const command_line *arguments,
                        sync_transfer *transfer);

/* ---- check.c ---- */

tally_status sync_list_requirements(sync_job *job);

/* Writes nothing on the host.  For a child process. */
tally_status sync_check(sync_job *job, sync_host *host);

/* ---- copy.c ---- */

/* What becomes of the host's copy of the run folder. */
typedef enum sync_run_policy {
    SYNC_RUN_REPLACE, /* by this host's; unfetched results are moved aside */
    SYNC_RUN_UPDATE,  /* the same, but unfetched results stay in its place */
    SYNC_RUN_REMOVE   /* unless it has unfetched results */
} sync_run_policy;

tally_status sync_copy(const sync_job *job, const sync_host *host,
                       sync_run_policy policy);

/* The bytes of all files, and of those that a host lacks. */
uint64_t sync_count_all(const sync_job *job);
tally_status sync_count_missing(const sync_job *job, const sync_host *host,
                                uint64_t *bytes);

/* ---- fetch.c ---- */

tally_status sync_fetch(sync_job *job, const command_line *hosts, const char *first);

/* ---- shell.c ---- */

/* Sets the variables from which the internal commands know the job. */
tally_status sync_export(const sync_job *job);

#endif
