/* inference.h — a model that was trained, open without its data. */

#ifndef TALLY_TOOLS_INFERENCE_INFERENCE_H
#define TALLY_TOOLS_INFERENCE_INFERENCE_H

#include "tally/run.h"

#include "data/schema.h"
#include "run/checkpoint/folder.h"
#include "tools/inference/outputs.h"

#include <jansson.h>

/* What the samples of a run were, by which `tally predict` reads others. */
typedef enum export_samples {
    EXPORT_NUMBERS,  /* features of any source that keeps no schema, as they are */
    EXPORT_TABLE,    /* columns, of which `table` tells */
    EXPORT_PICTURES, /* a number a pixel */
    EXPORT_SPARSE,   /* numbered features */
    EXPORT_TEXT      /* tokens */
} export_samples;

/* All owned. */
typedef struct export_saved {
    json_t *description; /* of the run; without its schema */
    json_t *schema;      /* NULL: the data has none */
    json_t *classes;     /* their names; NULL: a number is predicted, or a token */
    export_samples samples;
    tally_schema table;
    tally_run run;            /* its options alone */
    tally_source source;      /* its sizes alone */
    tally_output_heads heads; /* what the outputs of the model stand for */
    tally_objective model;    /* opened on them */
    tally_checkpoint what;    /* the weights, and the step that they are of */
} export_saved;

/* s <- what is below path, as tally_weights_read has it; why too.  s is zeroed before, stays
 * where it is, and is closed also after a failure. */
tally_status export_saved_open(export_saved *s, const char *path, char *why,
                               size_t most);
void export_saved_close(export_saved *s);

#endif
