/* request.h — what a command asks for: its settings, each with its origin.
 *
 * A command reads its arguments into a run that is never opened, prepares it here, and hands it to
 * each rank.  All functions are local. */

#ifndef TALLY_RUN_PLAN_REQUEST_H
#define TALLY_RUN_PLAN_REQUEST_H

#include "run/config/micro_batches.h"

#include <jansson.h>

/* The options of which a plan may set the value or a key. */
#define PLANNED_OPTIONS                                                                \
    "augment rule rate schedule warmup clip batch accumulate epochs trainer consistency mix outer exchange codec bucket"

/* Resolves the request for a new run, with the program's defaults and what --init-from passes on. */
tally_status request_prepare(tally_run *request);

/* Resolves a run that is being opened, once run->resume is final.  A program with recipe=auto gets
 * a command's request, unless it has its own objective or resumes a run that began without one. */
tally_status request_prepare_program(tally_run *run);

/* Whether it has --recipe auto, and gives the optimizer or the learning rate. */
bool request_gives_optimizer_or_rate(const tally_run *request);

/* Gives a rank's run the settings that `wants` approves of (NULL: all). */
tally_status request_hand_over(const tally_run *request, tally_run *run,
                               bool (*wants)(const char *name));

/* ---- run/resume/options.c ---- */

/* Remembers the flags of a new command, which its run will store. */
tally_status request_keep_flags(tally_run *request);

/* Resolves the request for the run in `folder`, with all its stored options.  Only a flag that
 * differs from the run's stored flags overrides them. */
tally_status request_prepare_resumed(tally_run *request, const char *folder,
                                     const json_t *description);

/* The same for a rank's run that was handed a new request, and then finds that this very request
 * has already begun: none of its flags overrides a stored option. */
tally_status request_continue(tally_run *run, const char *folder,
                              const json_t *description);

/* request_prepare_resumed for a program, whose settings are complete: what it no longer sets is derived
 * again, as is what followed from a method that it changes. */
tally_status request_resume_program(tally_run *run, const json_t *description);

/* Whether a flag of a resumed request overrides that option. */
bool request_overrides(const tally_run *request, const char *name);

/* *stored <- what request_fit_stored_batch needs, for a resumed request. */
void request_read_stored_batch(const tally_run *request, const json_t *description,
                               resumed_batch *stored);

/* After request_hand_over: a resumed run keeps its global batch size on so many ranks. */
tally_status request_fit_stored_batch(const tally_run *request,
                                      const resumed_batch *stored, int ranks,
                                      tally_run *run);

#endif
