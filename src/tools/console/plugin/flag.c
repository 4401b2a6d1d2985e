/* flag.c — the flag --plugin. */

#include "tools/console/plugin/flag.h"

#include "base/printable.h"
#include "comm/transport/mpi/launcher.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A missing value is reported with those of the other flags. */
tally_status cli_plugins_load(int count, char *const *arguments)
{
    static const char joined[] = "--plugin=";

    for (int i = 0; i < count; i++) {
        const char *path = "";

        if (strncmp(arguments[i], joined, strlen(joined)) == 0)
            path = arguments[i] + strlen(joined);
        else if (i > 0 && strcmp(arguments[i - 1], "--plugin") == 0 &&
                 strncmp(arguments[i], "--", 2) != 0)
            path = arguments[i];
        if (*path) TALLY_TRY(tally_plugin_load(path));
    }
    return TALLY_OK;
}

void cli_plugins_compare(const json_t *record)
{
    const char *changed = plugins_at(0) ? plugins_find_changed(record) : NULL;
    char path[512];
    uint64_t rank;

    if (!changed || (tally_launcher_rank(getenv, &rank) && rank > 0)) return;
    snprintf(path, sizeof path, "%s", changed);
    tally_printable_make(path);
    fprintf(
        stderr,
        "tally: warning: plug-in %s has changed or is left out, so the results may differ from those of an uninterrupted run\n",
        path);
}
