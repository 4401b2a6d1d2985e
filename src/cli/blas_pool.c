#include "cli/blas_pool.h"

#include <sched.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static cpu_set_t original;
static bool is_narrowed;

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* The OpenMP runtime prints an error if such a list has CPUs outside the affinity. */
static bool lists_openmp_places(char *const *environment)
{
    for (; *environment; environment++)
        if (starts_with(*environment, "GOMP_CPU_AFFINITY=") ||
            (starts_with(*environment, "OMP_PLACES=") &&
             strpbrk(*environment, "{0123456789")))
            return true;
    return false;
}

/* The CPU that it runs on avoids a migration.  sched_getcpu would crash in glibc 2.28, where it needs
 * a constructor of the C library. */
void blas_pool_narrow_affinity(int count, char **words, char **environment)
{
    unsigned cpu = 0;
    cpu_set_t one;

    (void)count;
    (void)words;
    if (syscall(SYS_getcpu, &cpu, NULL, NULL) != 0 ||
        lists_openmp_places(environment) ||
        sched_getaffinity(0, sizeof original, &original) != 0)
        return;
    CPU_ZERO(&one);
    CPU_SET(cpu, &one);
    is_narrowed = sched_setaffinity(0, sizeof one, &one) == 0;
}

void blas_pool_restore_affinity(void)
{
    if (is_narrowed) sched_setaffinity(0, sizeof original, &original);
    is_narrowed = false;
}
