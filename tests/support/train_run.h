/* train_run.h — a short training run on one rank, for tests that use its folder. */

#ifndef TALLY_TESTS_SUPPORT_TRAIN_RUN_H
#define TALLY_TESTS_SUPPORT_TRAIN_RUN_H

#include "tally/run.h"

static inline tally_status train_run_on(tally_comm *comm, void *context)
{
    const char *const *options = context;
    tally_run run = {0};
    tally_status status = TALLY_OK;

    for (; *options && !status; options += 2)
        status = tally_run_set(&run, options[0], options[1]);
    if (!status) status = tally_run_open(&run, comm);
    if (!status) status = tally_run_train(&run);
    tally_run_close(&run);
    return status;
}

static inline tally_status train_run(const char *folder, const char *data,
                                     const char *model, const char *steps)
{
    const char *options[] = {"out",   folder, "data",    data, "model", model,
                             "steps", steps,  "batch",   "8",  "rule",  "adam",
                             "rate",  "0.02", "threads", "1",  NULL};

    return tally_launch("self", train_run_on, options);
}

#endif
