/* plugins.h — the plug-ins that this process has loaded. */

#ifndef TALLY_PARALLEL_PLUGIN_PLUGINS_H
#define TALLY_PARALLEL_PLUGIN_PLUGINS_H

#include "tally/plugin.h"

#include <jansson.h>
#include <stdint.h>

typedef struct plugin_file {
    const char *path; /* as given on the launching host */
    /* imports: the paths of the modules beside it that it has imported; may be NULL. */
    const json_t *imports;
    uint64_t hash; /* of all these files */
    bool is_python;
} plugin_file;

/* NULL past the last one. */
const plugin_file *plugins_at(size_t i);

/* The hash of all plug-ins, whatever their order; 0 without any. */
uint64_t plugins_hash(void);

/* Adds "plugins" to the record of a run or search, if there are any.  False without memory. */
bool plugins_record(json_t *record);

/* Returns the status of reading a record's options.  A failure then names the plug-ins that it lacks. */
tally_status plugins_explain(tally_status status, const json_t *record);

/* The path of a record's first plug-in that is not loaded with the same contents, or NULL. */
const char *plugins_find_changed(const json_t *record);

/* Ends the Python processes.  Returns `status`, or else a failure that no call could return. */
tally_status plugins_finish(tally_status status);

#endif
