/* classes.h — the classes of a Python plug-in as compressors and aggregation rules. */

#ifndef TALLY_PARALLEL_PLUGIN_CLASSES_H
#define TALLY_PARALLEL_PLUGIN_CLASSES_H

#include "base/allocation.h"
#include "parallel/plugin/interpreter.h"

/* member: one of the interpreter's description.  All arguments must live as long as the process. */
tally_status plugin_class_register(plugin_interpreter *interpreter,
                                   const json_t *member, tally_arena *memory);

#endif
