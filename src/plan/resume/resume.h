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

/* The same for a rank's run that was handed a new request, and then finds that this very request
 * has already begun: none of its flags overrides a stored option. */
tally_status request_continue(settings *s, const char *folder,
                              const json_t *description, int ranks);

/* resume_command for a program, whose settings are complete: what it no longer sets is derived
 * again, as is what followed from a method that it changes. */
tally_status request_resume_program(settings *s, const char *folder,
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
