/* plugin.h — compressors and aggregation rules from a file: see docs/reference/plugins.md. */

#ifndef TALLY_PLUGIN_H
#define TALLY_PLUGIN_H

#include "tally/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Runs a Python file (*.py) or loads a shared library, and registers its components until the
 * process ends.  A second call for the same file does nothing.  All ranks must load the same files.
 *
 * Returns TALLY_FILE, TALLY_OPTION, or TALLY_UNSUPPORTED without Python and NumPy.  Local; call it
 * while no other thread uses Tally. */
TALLY_API tally_status tally_plugin_load(const char *path);

#ifdef __cplusplus
}
#endif
#endif
