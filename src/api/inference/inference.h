/* inference.h — the inside of a tally_inference: a trained model without its data. */

#ifndef TALLY_API_INFERENCE_INFERENCE_H
#define TALLY_API_INFERENCE_INFERENCE_H

#include "tally/inference.h"
#include "tally/run.h"

#include "api/inference/outputs.h"
#include "data/labeled/text_encoder.h"
#include "data/schema.h"
#include "data/text/tokens.h"
#include "model/logits.h"
#include "run/checkpoint/folder.h"

#include <jansson.h>

typedef enum tally_input_kind {
    TALLY_INPUT_FEATURES, /* LIBSVM, and any source without a schema */
    TALLY_INPUT_TABLE,
    TALLY_INPUT_IMAGE,
    TALLY_INPUT_TEXT,
    TALLY_INPUT_LABELED_TEXT /* padded token ids */
} tally_input_kind;

/* How one input value becomes features: a number x becomes (x - from) / by, the index of a
 * category becomes a one-hot vector. */
typedef struct tally_input_encoding {
    double from, by;
    double missing;                 /* replaces NaN; NaN: missing values are refused */
    const tally_labels *categories; /* borrowed; NULL: a number */
    bool asinh;                     /* is applied to the scaled number */
    const tally_column *column;     /* borrowed; NULL unless the input is a table */
} tally_input_encoding;

/* Everything is owned. */
struct tally_inference {
    char *path;
    bool is_published; /* path is a Hugging Face folder, not a run */
    /* description: that of the run, without its schema; NULL: a file of weights only. */
    json_t *description;
    json_t *schema;  /* NULL: the data has none */
    json_t *classes; /* as in the schema; NULL: regression, text, or no schema */
    tally_input_kind kind;
    tally_schema table; /* of TALLY_INPUT_TABLE; otherwise only a regression's target */
    tally_tokens tokens;             /* of TALLY_INPUT_TEXT */
    tally_text_encoder text_encoder; /* opened by the first prediction from texts */
    tally_run run;                   /* only its options */
    tally_source source;             /* only its sizes */
    tally_output_heads heads;        /* what the network's outputs mean */
    tally_logits logits;             /* the network */
    tally_checkpoint weights;
    struct tally_inference_table *row_reader; /* opened by its first use */
    char warning[512];

    /* Filled by tally_inference_open only. */
    tally_inference_info info;
    tally_input_encoding *encoding; /* one per input value; NULL: values are features */
    tally_inference_column *columns; /* of info */
    const char **names;              /* of info: the classes, then all categories */
    char *name_text;                 /* what they point into */
    char *schema_text;               /* printed on request */
};

/* Where the weights are, and where the description of their model is. */
typedef struct tally_inference_origin {
    const char *path;
    const char *like;         /* NULL: path describes itself */
    const char *model, *data; /* specs, for weights that nothing describes; or NULL */
    const char *adapter;      /* a spec, for a Hugging Face folder; or NULL */
    const char *base;         /* the new folder of a run's pretrained model; or NULL */
    const char *quantize;     /* the stored type of a Hugging Face model; or NULL */
} tally_inference_origin;

/* tally_inference_open for any origin. */
tally_status tally_inference_open_from(tally_inference **model,
                                       const tally_inference_origin *origin);

/* The two steps of tally_inference_open, for a caller that has its own source.  The first
 * reads the options and the schema; *model must be closed also after a failure.  The second
 * builds the network for the sizes of s and reads the weights. */
tally_status tally_inference_describe(tally_inference **model,
                                      const tally_inference_origin *origin);
tally_status tally_inference_load(tally_inference *m, const tally_source *s);

/* ---- info.c ---- */

/* Whether 32-bit floats are too coarse for the numbers of a column, such as Unix times within an hour. */
bool tally_column_needs_float64(const tally_column *c);

/* Whether that holds for an input, so that an ONNX file takes all columns as float64. */
bool tally_inference_needs_float64(const tally_inference *m);

/* Fills m->info and m->encoding of a loaded model.  Returns TALLY_MEMORY. */
tally_status tally_inference_fill_info(tally_inference *m);

/* TALLY_UNSUPPORTED when the run normalized its inputs and did not record how. */
tally_status tally_inference_check_encoding(const tally_inference *m);

/* ---- table.c ---- */

void tally_inference_close_row_reader(tally_inference *m);

/* ---- predict.c ---- */

/* Samples to predict at a time, whose features then take little memory. */
size_t tally_inference_batch(const tally_source *s);

/* TALLY_OPTION when the outputs of the model are not predictions. */
tally_status tally_inference_check_predicts(const tally_inference *m);

/* tally_inference_predict for features as a source gives them: encoded and normalized.  A
 * regression target stays standardized.
 * best, unless NULL, <- the class with the largest output, for each label of each sample. */
tally_status tally_inference_predict_features(tally_inference *m, const tally_real *x,
                                              size_t count, tally_real *y,
                                              size_t *best);

/* Prediction from encoded features, for a loaded model that takes sparse batches. */
bool tally_inference_takes_sparse(const tally_inference *m);
tally_status tally_inference_predict_sparse(tally_inference *m,
                                            const tally_sparse_batch *x, tally_real *y,
                                            size_t *best);

#endif
