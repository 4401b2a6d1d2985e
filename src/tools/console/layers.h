/* layers.h — a model on some data, layer by layer. */

#ifndef TALLY_TOOLS_CONSOLE_LAYERS_H
#define TALLY_TOOLS_CONSOLE_LAYERS_H

#include "tally/status.h"

/* Prints what `tally info model NAME --data SPEC` adds: for each layer the shape of its
 * output, its weights, and the operations that a row costs.  Specs as on the command
 * line. */
tally_status cli_layers_print(const char *model, const char *data);

#endif
