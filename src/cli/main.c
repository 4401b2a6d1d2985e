/* main.c — the program `tally`: picks a command, prints its failure, exits with it.
 *
 * The exit code is the value of the status (tally/status.h): 0, 2 for a wrong word, 75
 * for a run that a signal stopped. */

#include "tally/tally.h"

#include "base/system/mapped_files.h"
#include "base/system/rank_report.h"
#include "base/text.h"
#include "cli/blas_pool.h"
#include "cli/launch/words.h"
#include "comm/transport/mpi/rank_child.h"
#include "kernels/machine/affinity.h"
#include "parallel/plugin/plugins.h"
#include "tools/console/command.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const cli_command *const commands[] = {
#define COMMAND(command, name) &(command),
#include "cli/commands.def"
#undef COMMAND
};

enum { COMMANDS = sizeof commands / sizeof *commands };

static void print_help(void)
{
    puts("Tally: distributed training of neural networks over MPI.\n");
    for (int i = 0; i < COMMANDS; i++)
        printf("  tally %-8s  %s\n", commands[i]->name, commands[i]->brief);
    puts(
        "  tally help      show this page, or the help of a command\n\n"
        "Test on one machine\n"
        "  tally train --data digits --output runs/a\n"
        "  tally launch -n 4 train --data digits --strategy vote --output runs/b\n"
        "  tally report runs/a runs/b -o report.html\n\n"
        "Train on a cluster\n"
        "  tally launch -n 8 --hostfile hosts train --data table.csv --label species\n"
        "  mpirun -n 8 --hostfile hosts tally train --data digits --strategy async\n\n"
        "Compare the communication costs of the strategies\n"
        "  tally bench predict --parameters 25M --hosts 8..256 --link 10gbit,25us\n"
        "  mpirun -n 8 --hostfile hosts tally bench exchange --parameters 25M\n\n"
        "tally COMMAND --help describes a command; tally --version prints the version.");
}

static tally_status find(const char *name, const cli_command **command)
{
    const char *nearest = NULL;

    for (int i = 0; i < COMMANDS; i++) {
        *command = commands[i];
        if (strcmp(commands[i]->name, name) == 0) return TALLY_OK;
        tally_text_nearer(name, commands[i]->name, &nearest);
    }
    tally_text_nearer(name, "help", &nearest);
    if (nearest)
        return TALLY_FAIL(OPTION, "there is no command %s; did you mean %s?", name,
                          nearest);
    return TALLY_FAIL(OPTION, "there is no command %s; tally help lists them", name);
}

static bool is_help(const char *word)
{
    return strcmp(word, "help") == 0 || strcmp(word, "--help") == 0 ||
           strcmp(word, "-h") == 0;
}

/* `tally help train` is `tally train --help`. */
static tally_status help(cli_failure *failure, int count, char *const *words)
{
    char flag[] = "--help";
    char *const ask[] = {flag};
    const cli_command *command;

    if (count == 0 || is_help(words[0])) {
        print_help();
        return TALLY_OK;
    }
    TALLY_TRY(find(words[0], &command));
    return command->run(failure, 1, ask);
}

static tally_status run(cli_failure *failure, int count, char *const *words)
{
    const cli_command *command;

    if (count == 0) {
        print_help();
        return TALLY_FAIL(OPTION, "a command is required");
    }
    if (strcmp(words[0], "--version") == 0) {
        puts("tally " TALLY_VERSION);
        return TALLY_OK;
    }
    if (is_help(words[0])) return help(failure, count - 1, words + 1);
    TALLY_TRY(find(words[0], &command));
    return command->run(failure, count - 1, words + 1);
}

/* Where a standard stream is closed, the next file that is opened would take its place,
 * and lines for people would end up in a checkpoint.  Opened the wrong way round, it
 * still fails. */
static void fill_standard_streams(void)
{
    for (int i = 0; i < 3; i++)
        if (fcntl(i, F_GETFD) == -1 &&
            open("/dev/null", i == STDIN_FILENO ? O_WRONLY : O_RDONLY) != i)
            return; /* there is no /dev/null */
}

static bool asks_for_mpi(int count, char *const *words)
{
    for (int i = 1; i < count; i++)
        if (word_matches(words[i], "--comm=mpi*") ||
            (strcmp(words[i - 1], "--comm") == 0 && word_matches(words[i], "mpi*")))
            return true;
    return false;
}

/* All ranks of a script train together, but often only one of them uses the model. */
static bool runs_without_ranks(int count, char *const *words)
{
    if (count < 2 || asks_for_mpi(count, words)) return false;
    return rank_child_is_taken() ||
           (word_matches(words[1],
                         "eval predict export generate report probe hvp play") &&
            rank_child_is_indirect());
}

static void end_for_lost_data(tally_status status)
{
    if (tally_rank_reports_exit()) tally_rank_report(RANK_EXITED, (int)status);
    _exit((int)status);
}

static void print_replay_command(int count, char *const *words)
{
    SCOPED_COMMAND command = {0};
    TALLY_SCOPED_STRBUF text = {0};

    command_add_all(&command, words, (size_t)count);
    fprintf(stderr,
            "tally: this command repeats the failure, from the same state of the run "
            "folder:\n    %s\n",
            command_quote(&command, &text));
}

int main(int count, char **words)
{
    const char *backtrace = getenv("TALLY_BACKTRACE");
    cli_failure failure = {.backtrace = backtrace && strcmp(backtrace, "1") == 0};

    fill_standard_streams();
    blas_pool_restore_affinity();
    tally_affinity_restore();
    /* These two may start mpirun or be its remote shell, and are no ranks. */
    if (count < 2 || !word_matches(words[1], "launch cluster")) {
        if (runs_without_ranks(count, words)) rank_child_detach();
        tally_rank_report_start();
        signal(SIGUSR2, SIG_IGN);        /* a status request ends no command */
        child_mask_sigterm(SIG_UNBLOCK); /* Hydra passes its own mask on */
    }
    /* Before anything is read, so that a backtrace of reading words is shown too. */
    for (int i = 1; i < count; i++)
        failure.backtrace |= strcmp(words[i], "--backtrace") == 0;
    signal(SIGXFSZ, SIG_IGN); /* a write past the limit fails with a sentence instead */
    tally_mappings_on_loss(end_for_lost_data);
    tally_status status = plugins_finish(run(&failure, count - 1, words + 1));
    if (!status && (fflush(stdout) != 0 || ferror(stdout)))
        status = TALLY_FAIL(FILE, "cannot write to standard output");
    if (status) cli_failure_print(&failure, status);
    if (status && failure.is_seeded && status != TALLY_OPTION &&
        status != TALLY_STOPPED)
        print_replay_command(count, words);
    if (tally_rank_reports_exit()) tally_rank_report(RANK_EXITED, (int)status);
    return (int)status;
}
