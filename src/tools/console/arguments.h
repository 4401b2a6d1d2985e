/* arguments.h — words of a command line and lines of a run file, as settings of a run.
 */

#ifndef TALLY_CLI_ARGUMENTS_H
#define TALLY_CLI_ARGUMENTS_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* A flag that is the command's own; those of a run are known from their tables. */
typedef struct cli_flag {
    const char *name;  /* "resume"; NULL ends a list */
    const char **text; /* gets the value, borrowed; may be NULL */
    bool *set;         /* becomes true; NULL: nobody asks */
    const char *value; /* for help: "DIR"; without this and text, it takes none */
    const char *help;  /* one line, no full stop */
    size_t most;       /* above 0: it may be given so often; text is an array that ends
                          with NULL, in the order given */
    bool unaliased;    /* the aliases of a run's option with this name do not apply */
} cli_flag;

/* The last rows of every command's flags: main has seen the first of them. */
#define CLI_LAST_FLAGS(asks)                                                           \
    {.name = "backtrace",                                                              \
     .help = "print a backtrace with an error; also TALLY_BACKTRACE=1"},               \
        {.name = "help", .set = asks, .help = "show this help"},                       \
    {                                                                                  \
        .name = NULL                                                                   \
    }

/* The contents of a run file.  Once it has them, the file is not read again. */
typedef struct cli_run_file {
    char *bytes; /* owned; NULL: not read yet */
    size_t n;
} cli_run_file;

typedef struct cli_grammar {
    const char *command; /* "tally train", for sentences */
    const cli_flag *flags;
    bool (*takes)(const char *name); /* which options of a run; NULL: all */
    bool file;                       /* whether one word may name a run file */
    cli_run_file *contents;          /* keeps those of that file; may be NULL */
} cli_grammar;

/* Reads all words: own flags into their places, options into the run.  Returns
 * TALLY_OPTION, or what reading the run file returns. */
tally_status cli_arguments_read(const cli_grammar *grammar, int count,
                                char *const *words, settings *request);

/* The same for a command that takes no options of a run; -o is --out, and a value may begin
 * with "--".  Every argument that is not one of the flags goes to other(job, argument). */
tally_status cli_arguments_read_own(
    const cli_flag *flags, int count, char *const *words,
    tally_status (*other)(void *job, const char *argument), void *job);

/* Reads a file or a pipe of at most 1 MiB.  *bytes is the caller's, also after a failure. */
tally_status cli_read_bytes(const char *path, char **bytes, size_t *n);

/* Reads a run file: lines "name = value", comments after ; or #.  Returns TALLY_FILE,
 * TALLY_FORMAT or TALLY_OPTION, with file and line. */
tally_status cli_arguments_read_file(const char *path, settings *request);

/* Begins the comment above a line of a run file whose value is to be derived again. */
#define CLI_DERIVED_MARK "# derived: "

#endif
