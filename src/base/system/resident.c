/* resident.c — the physical memory that this process occupies.
 *
 * The peak of getrusage would include that of the parent process before exec. */

#include "base/system/resident.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void read_field(const char *line, const char *key, double *bytes)
{
    if (strncmp(line, key, strlen(key)) == 0)
        *bytes += 1024 * (double)strtoull(line + strlen(key), NULL, 10);
}

resident_memory resident_memory_read(void)
{
    resident_memory memory = {0};
    FILE *file = fopen("/proc/self/status", "re");
    char line[256];

    if (!file) return memory;
    while (fgets(line, sizeof line, file)) {
        read_field(line, "VmRSS:", &memory.now);
        read_field(line, "VmHWM:", &memory.peak);
        read_field(line, "RssAnon:", &memory.anonymous);
        read_field(line, "VmSwap:", &memory.anonymous);
        read_field(line, "VmSize:", &memory.mapped);
        read_field(line, "VmData:", &memory.data);
    }
    fclose(file);
    return memory;
}
