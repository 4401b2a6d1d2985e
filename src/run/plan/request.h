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
    "rule rate schedule warmup clip batch accumulate epochs trainer consistency mix outer exchange codec bucket"

/* Resolves the request for a new run, with the program's defaults and what --init-from passes on. */
tally_status request_prepare(tally_run *request);

/* The same for the run in `folder`, whose stored options come below the settings. */
tally_status request_prepare_resumed(tally_run *request, const char *folder,
                                     const json_t *description);

/* Whether it has --recipe auto, and gives the optimizer or the learning rate. */
bool request_gives_optimizer_or_rate(const tally_run *request);

/* Gives a rank's run the settings that `wants` approves of (NULL: all). */
tally_status request_hand_over(const tally_run *request, tally_run *run,
                               bool (*wants)(const char *name));

/* After that: a resumed pipeline keeps its global batch size on so many ranks. */
tally_status request_fit_stored_batch(const tally_run *request,
                                      const resumed_batch *stored, int ranks,
                                      tally_run *run);

/* For a run that was handed a new request, and has then found run->resume to be the run of that
 * same request: it keeps the stored plan. */
tally_status request_recall(tally_run *run);

#endif
