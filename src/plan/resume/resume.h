/* resume.h — the request of a run that continues: its stored options, under the flags that override them. */

#ifndef TALLY_PLAN_RESUME_RESUME_H
#define TALLY_PLAN_RESUME_RESUME_H

#include "plan/method/micro_batches.h"

/* A scheduler or a launcher may give these other values when it repeats a command. */
#define PLACEMENT_OPTIONS "out comm trace threads ranks timeout patience"

/* Remembers the flags of a new command, which its run will store. */
tally_status request_keep_flags(settings *request);

/* Resolves the request for the run in `folder`, with all its stored options.  Only a flag that
 * differs from the run's stored flags overrides them. */
tally_status resume_command(settings *request, const char *folder,
                            const json_t *description);

/* Whether no command has prepared the settings of a run that trains. */
static inline bool request_is_of_program(const settings *s)
{
    return !s->flags && !s->job.only_evaluates;
}

/* The same for a run that is being opened on so many ranks.  The settings of a program count as flags.
 * A command's request for a new run has already begun, as after an elastic restart, and overrides nothing. */
tally_status resume_opening_run(settings *s, const char *folder,
                                const json_t *description, int ranks);

/* Whether a flag of a resumed request overrides that option. */
bool request_overrides(const settings *request, const char *name);

/* *stored <- what request_fit_stored_batch needs, for a resumed request. */
void request_read_stored_batch(const settings *request, const json_t *description,
                               resumed_batch *stored);

/* After request_hand_over: a resumed run keeps its global batch size on so many ranks. */
tally_status request_fit_stored_batch(const settings *request,
                                      const resumed_batch *stored, int ranks,
                                      settings *plan);

#endif
