/* script.c — commands that are shell scripts: `tally cluster` and `get-data`.
 *
 * The scripts are those of launch/, and replace this process.  They are located
 * relative to the executable: in TALLY_SCRIPTS when installed, through a link in the
 * build folder. TALLY_PROGRAM gives them the path of the executable. */

#include "base/file.h"
#include "cli/launch/words.h"
#include "tools/console/command.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

    TALLY_TRY(program_find_self(program));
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

const cli_command cli_cluster = {"cluster", "emulate several hosts on one machine",
                                 run_cluster};
const cli_command cli_get_data = {"get-data", "download public data sets",
                                  run_get_data};
