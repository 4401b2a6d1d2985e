/* render.h — a plan as a command for Open MPI 4, Open MPI 5, Hydra or another mpirun. */

#ifndef TALLY_CLI_LAUNCH_RENDER_H
#define TALLY_CLI_LAUNCH_RENDER_H

#include "cli/launch/plan.h"

/* Appends the command, which begins with `env NAME=VALUE ...` if mpirun needs variables. */
tally_status plan_render(const launch_plan *p, command_line *command);

#endif
