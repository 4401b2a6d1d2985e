/* export.h — a trained model as a file for other programs. */

#ifndef TALLY_TOOLS_EXPORT_EXPORT_H
#define TALLY_TOOLS_EXPORT_EXPORT_H

#include "api/inference/inference.h"
#include "kernels/gemm/stored.h"

typedef enum export_format {
    EXPORT_SAFETENSORS,
    EXPORT_ONNX,
    EXPORT_GGUF,
    EXPORT_HUGGING_FACE, /* a folder, as is the next */
    EXPORT_PEFT
} export_format;

typedef struct export_request {
    const char *path; /* borrowed */
    export_format format;
    bool torch_names; /* in a .safetensors file */
    bool has_type;    /* otherwise the format decides */
    tally_stored_type type;
} export_request;

/* The arguments of `tally export`; all but path may be NULL. */
typedef struct export_arguments {
    const char *path, *format, *names, *dtype;
} export_arguments;

/* Returns TALLY_OPTION for arguments that do not go together. */
tally_status export_parse(export_request *r, const export_arguments *a);

/* tally_inference_export for any format. */
tally_status export_model(tally_inference *m, const export_request *r);

/* language/staging.c: GGUF, Hugging Face and PEFT. */
tally_status export_language_model(tally_inference *m, const export_request *r);

/* The metadata of safetensors and ONNX files, as JSON texts. */
typedef struct export_metadata {
    /* The options of the model and its data, with a checksum. */
    const char *description;
    const char *classes;
    const char *schema; /* NULL: the data has none */
} export_metadata;

/* Of the model of a graph whose samples have both; otherwise 0. */
size_t export_features_before_embedding(const tally_inference *m);

/* Both write path, or leave it as it was.  TALLY_UNSUPPORTED names what the format cannot
 * express.  torch: the tensor names and the order of PyTorch's modules. */
tally_status export_onnx(const tally_inference *m, const export_metadata *metadata,
                         const char *path);
tally_status export_safetensors(const tally_inference *m,
                                const export_metadata *metadata, const char *path,
                                bool torch);

#endif
