/* model.h — a trained model as a file in the format ONNX. */

#ifndef TALLY_TOOLS_EXPORT_MODEL_H
#define TALLY_TOOLS_EXPORT_MODEL_H

#include "tools/inference/inference.h"

/* Writes path, or leaves it as it was.  TALLY_UNSUPPORTED names what has no such form. */
tally_status export_model(const export_saved *s, const char *path);

#endif
