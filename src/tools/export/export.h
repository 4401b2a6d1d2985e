/* export.h — a trained model as a file for other programs. */

#ifndef TALLY_TOOLS_EXPORT_EXPORT_H
#define TALLY_TOOLS_EXPORT_EXPORT_H

#include "tools/inference/inference.h"

/* TALLY_OPTION when tally_inference_export would refuse these arguments. */
tally_status export_check_arguments(const char *path, const char *names);

/* The metadata that both formats carry, as JSON texts; all owned. */
typedef struct export_metadata {
    char *
        description; /* the options that the model and its data need, with a checksum */
    char *classes;
    char *schema; /* NULL: the data has none */
} export_metadata;

/* Both write path, or leave it as it was.  TALLY_UNSUPPORTED names what the format cannot
 * express.  torch: the tensor names and the order of PyTorch's modules. */
tally_status export_onnx(const tally_inference *m, const export_metadata *metadata,
                         const char *path);
tally_status export_safetensors(const tally_inference *m,
                                const export_metadata *metadata, const char *path,
                                bool torch);

#endif
