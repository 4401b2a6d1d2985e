/* preinit.c — what runs before the constructors of the shared libraries.  Only an executable may have this section. */

#include "cli/blas_pool.h"

__attribute__((used, section(".preinit_array"))) static void (*const preinit)(
    int, char **, char **) = blas_pool_narrow_affinity;
