/* doctor.c — the command line of `tally doctor`; tools/doctor/run.c runs the checks. */

#include "tally/tally.h"

#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/doctor/run.h"

#include <stdio.h>

static void print_help(const cli_flag *flags)
{
    fputs(
        "tally doctor [--option value | --option=value] ...\n\n"
        "Checks the installation and the launch, alone or under mpirun or srun. Each problem is\n"
        "reported with the command or option that fixes it. The checks:\n\n",
        stdout);
    doctor_print_checks();
    putchar('\n');
    cli_help_flags(stdout, flags);
    fputs(
        "\nThe exit code is 8 if a check reports \"wrong\", otherwise 0, also with warnings.\n\n"
        "  tally doctor\n"
        "  tally launch -n 2 doctor --output runs\n"
        "  tally cluster mpirun -n 4 tally doctor --json\n",
        stdout);
}

static bool takes_nothing(const char *name)
{
    (void)name;
    return false;
}

static tally_status run_doctor(cli_failure *failure, int count, char *const *words)
{
    bool help = false;
    doctor_job j = {.failure = failure, .comm = "auto"};
    const cli_flag flags[] = {
        {"out",  &j.folder, NULL,    "DIR",  "also check this folder for storing runs"},
        {"comm", &j.comm,   NULL,    "NAME", "communication backend (auto)"           },
        {"json", NULL,      &j.json, NULL,   "print one line of JSON"                 },
        CLI_LAST_FLAGS(&help),
    };
    const cli_grammar grammar = {"tally doctor", flags, takes_nothing, false};
    SCOPED_SETTINGS request = {0};

    tally_report_on_signal();
    j.asked = cli_arguments_read(&grammar, count, words, &request);
    if (help) {
        print_help(flags);
        return TALLY_OK;
    }
    return doctor_run(&j);
}

const cli_command cli_doctor = {"doctor", "diagnose the installation and the launch",
                                run_doctor};
