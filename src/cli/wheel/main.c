/* main.c — the program `tally` of the wheel: loads MPI and libtally, and calls the main of cli/main.c there. */

#include "cli/blas_pool.h"
#include "cli/wheel/loader.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int fail(tally_status status, const char *message)
{
    fprintf(stderr, "tally: %s\n", message);
    return (int)status;
}

int main(int count, char **words)
{
    static tally_loaded loaded;
    char folder[PATH_MAX];
    int (*run)(int, char **);

    if (!realpath("/proc/self/exe", folder))
        return fail(TALLY_FILE,
                    "cannot locate the tally executable: /proc is not mounted");
    *strrchr(folder, '/') = '\0';
    /* The rank wrapper of tally launch may start a program of any MPI. */
    const bool uses_mpi = count < 2 || strcmp(words[1], "launch") != 0;
    tally_status status = tally_loader_open(folder, uses_mpi, &loaded);

    blas_pool_restore_affinity();
    if (status) return fail(status, loaded.error);
    if (loaded.launcher[0]) setenv("MPIEXEC", loaded.launcher, 0);
    void *symbol = dlsym(loaded.handle, "main");

    if (!symbol) return fail(TALLY_FILE, dlerror());
    memcpy(&run, &symbol, sizeof run);
    return run(count, words);
}
