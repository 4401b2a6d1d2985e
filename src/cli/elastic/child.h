/* child.h — the processes that the supervisor starts: remote shells, mpirun, a script. */

#ifndef TALLY_CLI_ELASTIC_CHILD_H
#define TALLY_CLI_ELASTIC_CHILD_H

#include "base/allocation.h"

#include <sys/types.h>

/* The arguments of a command.  Starts as {0}. */
typedef struct command_line {
    char **words; /* ends with NULL */
    size_t count, capacity;
    tally_arena memory;
} command_line;

void command_add(command_line *c, const char *format, ...) TALLY_PRINTF(2, 3);
void command_add_all(command_line *c, char *const *words, size_t count);
void command_add_split(command_line *c, const char *text); /* at blanks */
void command_close(command_line *c);

#define SCOPED_COMMAND __attribute__((cleanup(command_close))) command_line

typedef enum child_streams {
    CHILD_DIALOG,      /* in and out; standard error goes to out */
    CHILD_OUTPUT,      /* out; standard error is ours */
    CHILD_ERROR,       /* error; standard input and output are ours */
    CHILD_BOTH_OUTPUTS /* out and error */
} child_streams;

typedef struct child {
    pid_t pid;          /* and the id of its session; 0: there is none */
    int in, out, error; /* our ends of its streams, or -1; the caller closes them */
    bool ended;
    int code; /* once it has ended: its exit code, or 128 + the signal */
} child;

/* Starts the command in a session of its own, so that Ctrl-C does not reach it.  It gets
 * death_signal when this process dies. */
tally_status child_start(child *c, const command_line *command, child_streams streams,
                         int death_signal);

/* child_start with SIGTERM blocked.  A scheduler sends it to all processes of a job, and this
 * one must stay until the ranks have saved. */
tally_status child_start_protected(child *c, const command_line *command,
                                   child_streams streams, int death_signal);

/* how: SIG_BLOCK or SIG_UNBLOCK. */
void child_mask_sigterm(int how);

bool child_has_ended(child *c);
void child_close_stream(int *descriptor); /* and sets it to -1, which it accepts */

/* Kills all processes of its session. */
void child_kill(child *c);

/* Undoes what this process has done to signals; for a child, before it calls exec. */
void child_reset_signals(void);

#endif
