/* commands.c — the commands of the program `tally`, and its own path. */

#include "cli/commands.h"

#include "base/file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

const cli_command *const cli_commands[] = {
    &cli_train,    &cli_eval,   &cli_probe,   &cli_hvp,      &cli_predict, &cli_export,
    &cli_generate, &cli_play,   &cli_report,  &cli_tune,     &cli_bench,   &cli_info,
    &cli_doctor,   &cli_launch, &cli_cluster, &cli_get_data, NULL};

tally_status cli_find_executable(char *program)
{
    ssize_t n = readlink("/proc/self/exe", program, TALLY_PATH_MOST - 1);

    if (n < 0)
        return TALLY_FAIL(FILE, "cannot locate the tally executable: %s",
                          strerror(errno));
    program[n] = '\0';
    return TALLY_OK;
}
