/* stages.h — the stages of a pipeline, as text and as JSON. */

#ifndef TALLY_CLI_STAGES_H
#define TALLY_CLI_STAGES_H

#include "tally/run.h"

#include <jansson.h>
#include <stdio.h>

/* The number of parameters of the whole model, with or without a pipeline. */
size_t cli_stages_parameters(const tally_run *run);

/* These print nothing without a pipeline. */
void cli_stages_print(FILE *to, const tally_run *run);
void cli_stages_print_idle(FILE *to, const tally_run *run); /* after training */

/* After training: an object for each stage; null without a pipeline. */
json_t *cli_stages_json(const tally_run *run);

/* After training with a pipeline: a hash of the stages' hashes. */
uint64_t cli_stages_hash(const tally_run *run, bool with_buffers);

#endif
