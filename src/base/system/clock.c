/* clock.c — time since this process began (field 22 of /proc/self/stat), and of a
 * processor. */

#include "base/system/clock.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

double tally_process_seconds(void)
{
    unsigned long long ticks;
    struct timespec now;
    char line[1024] = "";
    FILE *file = fopen("/proc/self/stat", "r");

    if (!file) return 0;
    size_t n = fread(line, 1, sizeof line - 1, file);
    fclose(file);
    line[n] = '\0';
    const char *rest = strrchr(line, ')'); /* the name may hold anything */
    if (!rest ||
        sscanf(rest + 1,
               " %*c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s"
               " %*s %*s %*s %llu",
               &ticks) != 1)
        return 0;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec -
           (double)ticks / (double)sysconf(_SC_CLK_TCK);
}

static _Thread_local double added_seconds;

void tally_thread_seconds_add(double seconds)
{
    added_seconds += seconds;
}

double tally_thread_seconds(void)
{
    struct timespec now;

    if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now)) return 0;
    return added_seconds + (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

double tally_monotonic_seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}
