/* script.c — commands that are shell scripts: `tally launch`, `cluster` and `get-
 * data`.
 *
 * The scripts are those of launch/, and replace this process.  They are located
 * relative to the executable: in TALLY_SCRIPTS when installed, through a link in the
 * build folder. TALLY_PROGRAM gives them the path of the executable. */

#include "base/file.h"
#include "cli/elastic/roles.h"
#include "cli/place.h"
#include "tools/console/command.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* program <- the path of this executable. */
static tally_status find_program(char *program)
{
    ssize_t n = readlink("/proc/self/exe", program, TALLY_PATH_MOST - 1);

    if (n < 0)
        return TALLY_FAIL(FILE, "cannot locate the tally executable: %s",
                          strerror(errno));
    program[n] = '\0';
    return TALLY_OK;
}

static tally_status find_script(const char *program, const char *name, char *script)
{
    int folder = (int)(strrchr(program, '/') - program);

    TALLY_TRY(tally_path(script, "%.*s/launch/%s", folder, program, name));
    if (access(script, X_OK) == 0) return TALLY_OK;
    TALLY_TRY(tally_path(script, "%.*s/%s/%s", folder, program, TALLY_SCRIPTS, name));
    if (access(script, X_OK) == 0) return TALLY_OK;
    return TALLY_FAIL(
        FILE, "%s is missing; install all of Tally, not only the executable", script);
}

static tally_status exec_script(const char *name, int count, char *const *words)
{
    char program[TALLY_PATH_MOST], script[TALLY_PATH_MOST];

    TALLY_TRY(find_program(program));
    TALLY_TRY(find_script(program, name, script));
    char **all = calloc((size_t)count + 2, sizeof *all);
    if (!all) return TALLY_FAIL(MEMORY, "no memory for %d arguments", count);
    all[0] = script;
    memcpy(all + 1, words, (size_t)count * sizeof *all);
    setenv("TALLY_PROGRAM", program, 1);
    execv(script, all);
    free(all);
    return TALLY_FAIL(FILE, "cannot run %s: %s", script, strerror(errno));
}

/* launch/run hands a job with --elastic back to this program, which then also runs on each
 * host and around each rank.  Their exit codes are not all values of tally_status. */
static tally_status run_elastic(cli_failure *failure, int count, char *const *words)
{
    char program[TALLY_PATH_MOST], script[TALLY_PATH_MOST];
    int code = 0;

    if (strcmp(words[0], "--agent") == 0) return elastic_agent();
    if (strcmp(words[0], "--rank") == 0) {
        TALLY_TRY(elastic_rank(words + 1, &code));
    } else {
        TALLY_TRY(find_program(program));
        TALLY_TRY(find_script(program, "run", script));
        TALLY_TRY(elastic_supervise(program, script, count - 1, words + 1, &code));
    }
    failure->handled = true;
    return (tally_status)code;
}

/* Defaults to the launcher of the MPI that Tally was built with, if that is known. */
static tally_status run_launch(cli_failure *failure, int count, char *const *words)
{
    if (TALLY_LAUNCHER[0]) setenv("MPIEXEC", TALLY_LAUNCHER, 0);
    if (count > 0 && strcmp(words[0], "--place") == 0)
        return cli_place(count - 1, words + 1);
    if ((count == 1 && strcmp(words[0], "--agent") == 0) ||
        (count > 1 &&
         (strcmp(words[0], "--rank") == 0 || strcmp(words[0], "--supervise") == 0)))
        return run_elastic(failure, count, words);
    return exec_script("run", count, words);
}

static tally_status run_cluster(cli_failure *failure, int count, char *const *words)
{
    (void)failure;
    return exec_script("cluster", count, words);
}

static tally_status run_get_data(cli_failure *failure, int count, char *const *words)
{
    (void)failure;
    return exec_script("get-data", count, words);
}

const cli_command cli_launch = {
    "launch", "run a command or your own program on several ranks", run_launch};
const cli_command cli_cluster = {"cluster", "emulate several hosts on one machine",
                                 run_cluster};
const cli_command cli_get_data = {"get-data", "download public data sets",
                                  run_get_data};
