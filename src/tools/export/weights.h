/* weights.h — a trained model as a file of named tensors. */

#ifndef TALLY_TOOLS_EXPORT_WEIGHTS_H
#define TALLY_TOOLS_EXPORT_WEIGHTS_H

#include "tools/inference/inference.h"

/* Writes path, or leaves it as it was.  torch: names and order of PyTorch's modules. */
tally_status export_weights(const export_saved *s, const char *path, bool torch);

/* The description with the options that a model and its data need, sealed as one text;
 * owned by the caller. */
tally_status export_describe(const export_saved *s, char **text);

#endif
