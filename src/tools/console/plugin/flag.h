/* flag.h — the flag --plugin.  It is no option of a run, so no run file or run folder can set it. */

#ifndef TALLY_TOOLS_CONSOLE_PLUGIN_FLAG_H
#define TALLY_TOOLS_CONSOLE_PLUGIN_FLAG_H

#include "parallel/plugin/plugins.h"

/* A row of a command's flags.  cli_arguments_read loads the files before it reads any option. */
#define CLI_PLUGIN_FLAG                                                                  \
    {                                                                                    \
        .name = "plugin", .value = "FILE",                                               \
        .help =                                                                          \
            "add the compressors and aggregation rules of a .py or .so file; repeatable" \
    }

/* Loads the file of each --plugin among the arguments. */
tally_status cli_plugins_load(int count, char *const *arguments);

/* Warns if a resumed run or search had other plug-ins. */
void cli_plugins_compare(const json_t *record);

#endif
