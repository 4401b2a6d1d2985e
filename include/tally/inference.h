/* inference.h — using a trained model: predictions, text generation and export.
 *
 *     tally_inference *model;
 *
 *     TALLY_TRY(tally_inference_open(&model, "runs/digits", NULL));
 *     const tally_inference_info *info = tally_inference_get_info(model);
 *     double *pixels = ...;          count * info->input.size values, not normalized
 *     tally_real *p = ...;           count * info->output.size values
 *     tally_status status = tally_inference_predict(model, pixels, count, p);
 *     tally_inference_close(model);
 *
 * Everything here is local: it needs no communicator and does not start MPI.  A handle
 * is used by one thread at a time; different handles are independent. */

#ifndef TALLY_INFERENCE_H
#define TALLY_INFERENCE_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_inference tally_inference;

/* *model <- the model at path: a run folder (its newest intact checkpoint), one
 * checkpoint, a .safetensors file, or a Hugging Face model folder.  NULL after a failure.
 *
 * like   NULL, or a run with the same model and data, for a file that holds only weights
 *
 * The training data is not read, unless the run has no schema (graphs, synthetic data):
 * then it is opened to find the sizes.  Returns TALLY_FILE, TALLY_FORMAT, TALLY_CORRUPT,
 * TALLY_MISMATCH, TALLY_MEMORY, or TALLY_OPTION for a run of a game or a policy. */
TALLY_API tally_status tally_inference_open(tally_inference **model, const char *path,
                                            const char *like);
TALLY_API void tally_inference_close(tally_inference *model); /* NULL is allowed */

/* The warning of the last open, export or table, such as a damaged checkpoint that was
 * skipped; "" when there is none.  Valid until the next of these calls. */
TALLY_API const char *tally_inference_warning(const tally_inference *model);

/* ---- inputs and outputs ---- */

/* The input or output of one sample, row-major.
 *
 *     "pixels"          channels × height × width, in the range of the training files
 *     "columns"         one value per column of a table: a number, or the index that
 *                       tally_inference_category gives; NaN is a missing value
 *     "features"        one value per feature
 *     "tokens"          one token id per position
 *
 *     "probabilities"   classes; for text, positions × vocabulary
 *     "prediction"      one number, in the unit of the target column */
typedef struct tally_inference_array {
    const char *name;
    size_t dimensions, shape[3];
    size_t size; /* the product of the shape */
} tally_inference_array;

typedef struct tally_inference_column {
    const char *name;              /* "" in a table without a header */
    size_t category_count;         /* 0: a numeric column */
    const char *const *categories; /* of a hashed column: "" for each bucket */
} tally_inference_column;

typedef struct tally_inference_info {
    tally_inference_array input, output;
    size_t class_count;         /* 0 for regression */
    const char *const *classes; /* their names; for text, the bytes of each token */
    size_t column_count;        /* 0 unless the input is "columns" */
    const tally_inference_column *columns;
    uint64_t parameters; /* number of weights */
    uint64_t step;       /* of training at which the model had them */
} tally_inference_info;

/* Valid until the model is closed. */
TALLY_API const tally_inference_info *tally_inference_get_info(
    const tally_inference *model);

/* The index of `text` among the categories of a column, matched as in a CSV file; -1 when
 * training did not see it, which tally_inference_predict accepts like a missing value. */
TALLY_API int32_t tally_inference_category(const tally_inference *model, size_t column,
                                           const char *text);

/* The value of `text` in a column of dates, which counts as numeric: whole hours since 1970, in
 * the time zone of training.  NaN if it is no date, or the column holds none. */
TALLY_API double tally_inference_date(const tally_inference *model, size_t column,
                                      const char *text);

/* *value <- `text` in a numeric column, read as in the training file: "$1,200" is 1200, and
 * "N/A" is NaN.  Returns false if it is neither a number in the column's unit nor missing. */
TALLY_API bool tally_inference_number(const tally_inference *model, size_t column,
                                      const char *text, double *value);

/* x <- the inputs of the rows of a table in any format of `tally predict`, encoded as in training.
 * *count is the number of samples that x can hold, and becomes the number of rows, which may be
 * larger.  Sets the warning, with a line for each remark.  Returns TALLY_FILE, TALLY_FORMAT,
 * TALLY_UNSUPPORTED, TALLY_MEMORY, or TALLY_OPTION if the model takes no table. */
TALLY_API tally_status tally_inference_read_table(tally_inference *model,
                                                  const char *path, double *x,
                                                  size_t *count);

/* The same for one row in memory, with little work for each call.  `cells` has `size` bytes without padding: for each
 * input column a letter, then a value of 8 bytes in the machine's byte order.
 *
 *     d  a double; NaN is missing    q  an int64_t    t  the same, of nanoseconds since 1970 without a time zone
 *     f  a float, and 4 unused bytes                  s  the size of a text in UTF-8, which follows
 *
 * Also returns TALLY_MISMATCH for a word among numbers, or a number among words. */
TALLY_API tally_status tally_inference_read_row(tally_inference *model,
                                                const char *cells, size_t size,
                                                double *x);

/* Whether finite numbers are inputs as they are: the table has no categories, no dates and no option `missing`. */
TALLY_API bool tally_inference_takes_numbers(tally_inference *model);

/* The schema of the training data as JSON, as in the run's manifest.  Valid until the model is
 * closed; NULL if it has none, or memory is short.  It also has "onnx_input": "float64" if the
 * model's ONNX file takes that type. */
TALLY_API const char *tally_inference_schema(tally_inference *model);

/* ---- prediction ---- */

/* Predicts `count` samples, with the results of `tally predict`.
 *
 * x   count × info->input.size raw values; they are normalized as in training
 * y   count × info->output.size values, overwritten
 *
 * Returns TALLY_FORMAT for a value that is not finite or is no category, TALLY_MISMATCH
 * for one that is no token, TALLY_OPTION for the initial weights of meta-learning,
 * TALLY_UNSUPPORTED when the run did not record its normalization, or TALLY_MEMORY. */
TALLY_API tally_status tally_inference_predict(tally_inference *model, const double *x,
                                               size_t count, tally_real *y);

/* tally_inference_predict for compressed sparse rows: sample i has the entries [start[i],
 * start[i + 1]) of `index` and `value`, and zeros elsewhere.  Entries with the same index add
 * up.
 *
 * Also returns TALLY_FORMAT for an index that is not below info->input.size. */
TALLY_API tally_status tally_inference_predict_csr(tally_inference *model,
                                                   const size_t *start,
                                                   const uint32_t *index,
                                                   const double *value, size_t count,
                                                   tally_real *y);

/* tally_inference_predict for a text classifier, from `count` texts in UTF-8.
 *
 * second  the second text of each pair; NULL for single texts
 *
 * Returns TALLY_OPTION if the model takes other input, or fails as reading its tokenizer does. */
TALLY_API tally_status tally_inference_predict_texts(tally_inference *model,
                                                     const char *const *texts,
                                                     const char *const *second,
                                                     size_t count, tally_real *y);

/* ---- text generation ---- */

typedef enum tally_kv_cache_use {
    TALLY_KV_CACHE_AUTO, /* if the model supports it */
    TALLY_KV_CACHE_ON,   /* TALLY_UNSUPPORTED if it does not */
    TALLY_KV_CACHE_OFF   /* evaluate the whole context for each token */
} tally_kv_cache_use;

typedef struct tally_generation {
    const char *prompt; /* NULL or "": the start of a line */
    uint64_t tokens;    /* the most to generate */
    double temperature; /* sample from p^(1 / temperature); 0: greedy decoding */
    uint64_t top_k;     /* sample from the k most probable tokens; 0: from all */
    uint64_t seed;
    tally_kv_cache_use kv_cache;
} tally_generation;

/* Receives the n bytes of one token, which may be part of a UTF-8 character.  Returns
 * false to stop generation. */
typedef bool tally_token_callback(void *context, const char *bytes, size_t n);

/* Continues the prompt and calls `emit` for each new token, until the model ends its text.
 * Special tokens have no bytes.  Calls are independent: the same arguments give the same
 * text.
 *
 * Returns TALLY_OPTION when the model was not trained on text, TALLY_FORMAT for a prompt
 * outside the vocabulary, TALLY_UNSUPPORTED when the model is not causal, TALLY_DIVERGED
 * when its output is not finite, or TALLY_MEMORY. */
TALLY_API tally_status tally_inference_generate(tally_inference *model,
                                                const tally_generation *options,
                                                tally_token_callback *emit,
                                                void *context);

typedef struct tally_chat_message {
    const char *role; /* "system", "user" or "assistant" */
    const char *content;
} tally_chat_message;

/* tally_generation with more settings; each is off when it is zero. */
typedef struct tally_completion {
    tally_generation generation;
    /* top_p: sample from the most probable tokens that have this probability in sum. */
    double top_p;
    /* A conversation, in the place of the prompt: the model writes its next answer. */
    const tally_chat_message *messages;
    size_t message_count;
    /* chat_format: such as "chatml"; NULL: the run's, or the model's template. */
    const char *chat_format;
} tally_completion;

/* tally_inference_generate with those settings.  Also returns TALLY_UNSUPPORTED for a chat
 * template that is not recognized. */
TALLY_API tally_status tally_inference_complete(tally_inference *model,
                                                const tally_completion *options,
                                                tally_token_callback *emit,
                                                void *context);

/* ---- export ---- */

/* Writes the whole model to a path that ends in .onnx, or its weights to one that ends in
 * .safetensors.  After a failure the file is as it was.
 *
 * names   for .safetensors: "torch" or NULL for PyTorch's tensor names and order, "tally"
 *         for those of a checkpoint.  NULL for .onnx.
 *
 * Returns TALLY_OPTION, TALLY_FILE, TALLY_MEMORY, or TALLY_UNSUPPORTED with the layer that
 * the format cannot express. */
TALLY_API tally_status tally_inference_export(tally_inference *model, const char *path,
                                              const char *names);

/* Removes the absolute paths from the manifest in a copy of a run folder or of a checkpoint, before
 * it is given away.  The copy then serves inference only.  Returns TALLY_FILE or TALLY_FORMAT. */
TALLY_API tally_status tally_inference_remove_paths(const char *folder);

#ifdef __cplusplus
}
#endif
#endif
