/* hold_rank.c — for LD_PRELOAD: blocks a rank in the middle of its training, so that a test's kill cannot
 * come too late.
 *
 *     HOLD="RANK NAPS NANOSECONDS FILE"
 *
 * After so many naps of that length (--trainer.nap) the rank creates FILE and blocks, unless FILE exists. */

#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int nanosleep(const struct timespec *length, struct timespec *left)
{
    static atomic_int naps;
    const char *hold = getenv("HOLD"), *own = getenv("OMPI_COMM_WORLD_RANK");
    char file[PATH_MAX];
    int rank, last;
    long nanoseconds;

    if (!own) own = getenv("PMI_RANK");
    if (hold && own &&
        sscanf(hold, "%d %d %ld %4000[^\n]", &rank, &last, &nanoseconds, file) == 4 &&
        atoi(own) == rank && length->tv_nsec == nanoseconds && ++naps == last &&
        open(file, O_CREAT | O_EXCL, 0600) >= 0)
        for (;;)
            pause();
    return (int)syscall(SYS_nanosleep, length, left);
}
