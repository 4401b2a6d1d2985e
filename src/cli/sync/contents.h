/* contents.h — what a job needs on another host, and what it leaves there. */

#ifndef TALLY_CLI_SYNC_CONTENTS_H
#define TALLY_CLI_SYNC_CONTENTS_H

#include "tally/run.h"

#include "cli/sync/file_set.h"

/* ---- installation.c ---- */

typedef struct sync_installation {
    file_set files;
    const char *tally; /* this executable */
    const char *mpirun;
    char packages
        [TALLY_PATH_MOST]; /* the wheel's site-packages; "" for any other build */
    char mpi_prefix[TALLY_PATH_MOST]; /* "" unless MPI is copied too */
} sync_installation;

/* Fills in the rest from tally and mpirun. */
tally_status sync_installation_find(sync_installation *in);

/* ---- inputs.c ---- */

typedef struct sync_inputs {
    file_set files;
    file_set code; /* the program, or the folder of its script */
    command_line
        outputs; /* files and folders that the ranks may write, but for the run folder */
    char folder[TALLY_PATH_MOST]; /* the run folder of tally train, or "" */
    char *const *program;         /* ends with NULL; borrowed */
    bool is_tally, trains, is_python;
    const char *script; /* of Python, or NULL */
    const char *resume;
    tally_run run; /* the options of tally train */
} sync_inputs;

/* Reads the command, and finds the run folder and the outputs.  program[0] is a path. */
tally_status sync_inputs_open(sync_inputs *in, const char *tally, char *const *program);

/* Lists the files.  The folder of a resumed run must be on this host by now. */
tally_status sync_inputs_find(sync_inputs *in);

/* Whether reading the data runs a chat template.  It reads all data and changes the
 * environment, so it is for a child process. */
bool sync_inputs_need_jinja(sync_inputs *in);

void sync_inputs_close(sync_inputs *in);

#endif
