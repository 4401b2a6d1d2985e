/* saved_run.h — what the commands share that open a saved run: eval, hvp, probe and play.
 *
 *     this process   arguments and the run's description -> resolved options
 *     every rank     options -> tally_run_open -> the command's work */

#ifndef TALLY_TOOLS_CONSOLE_SAVED_RUN_H
#define TALLY_TOOLS_CONSOLE_SAVED_RUN_H

#include "tools/console/arguments.h"
#include "tools/console/failure.h"

typedef struct cli_saved_command {
    const cli_grammar *grammar;
    const char **path; /* gets the first argument, unless that is a flag */
    const bool *help;  /* set by its flag */
    void (*print_help)(const cli_flag *flags);
    /* Checks the arguments, resolves the options and may set run->like.  Local. */
    tally_status (*resolve)(void *job, tally_run *run);
    /* Gets the open run.  Collective; ranks may be threads. */
    tally_status (*work)(const void *job, tally_run *run);
    void *job;
} cli_saved_command;

/* Reads the arguments, and prints the help or launches the ranks. */
tally_status cli_saved_run(const cli_saved_command *command, cli_failure *failure,
                           int count, char *const *words);

/* ---- options ---- */

/* The options of a run that apply to its evaluation, and those of them that its description
 * decides. */
bool cli_saved_takes(const char *name);
bool cli_saved_inherits(const char *name);

/* Prints the former as flags, on one line. */
void cli_saved_print_options(void);

/* Sets the inherited options from the description at path.  With `optional`, a weights file
 * may have none.  Local. */
tally_status cli_saved_read(tally_run *run, const char *path, bool optional,
                            bool (*inherits)(const char *name));

/* Resolves the run's options again with trainer lockstep, unless its trainer defines
 * its own objective, which is then the one evaluated.  Local. */
tally_status cli_saved_leave_trainer(tally_run *run);

/* The names of --split, by tally_split. */
extern const char *const cli_split_names[3];

/* Returns TALLY_OPTION for any other name. */
tally_status cli_split_parse(const char *command, const char *name, tally_split *split);

/* ---- weights ---- */

/* Loads run->w and the model's buffers from path: a run folder, a checkpoint or a
 * weights file.  *step <- their step.  Collective. */
tally_status cli_saved_load(tally_run *run, const char *path, uint64_t *step);

#endif
