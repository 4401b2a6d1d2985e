/* request.h — a run's side of the planner: its request, the facts, and what it says about its plan.
 *
 * A command reads its arguments into settings, prepares them here, and hands them to each rank.  All functions are local. */

#ifndef TALLY_RUN_PLAN_REQUEST_H
#define TALLY_RUN_PLAN_REQUEST_H

#include "plan/facts.h"
#include "plan/method/micro_batches.h"
#include "plan/request/settings.h"
#include "plan/resume/resume.h"
#include "run/config/config.h"

#include <stdio.h>

/* Resolves the request for a new run, with the program's defaults and what --init-from passes on. */
tally_status request_prepare(settings *request);

/* Resolves the settings of a run that is being opened, once run->resume is final.  Those of a program are
 * prepared like a command's. */
tally_status request_prepare_run(tally_run *run);

/* Whether it has --recipe auto, and gives the optimizer or the learning rate. */
bool request_gives_optimizer_or_rate(const settings *s);

/* Gives a rank's run the settings that `wants` approves of (NULL: all). */
tally_status request_hand_over(const settings *request, tally_run *run,
                               bool (*wants)(const char *name));

/* resume_command, and the refusal of flags that could have no effect. */
tally_status request_prepare_resumed(settings *request, const char *folder,
                                     const json_t *description);

/* ---- facts.c ---- */

/* The facts of a run with an open trainer and data, without the limits that the ranks agree on.  Local. */
plan_facts plan_facts_of(const tally_run *run);

/* ---- report.c ---- */

/* Warns of values that the plan could not keep, and if the job is too small for its ranks.  The
 * run must be open. */
void plan_warn(const tally_run *run);

/* Prints a line if --recipe auto keeps the fixed defaults or --lr is very low, and one for each default that the run
 * does not use. */
void plan_print_notes(FILE *to, const tally_run *run);

#endif
