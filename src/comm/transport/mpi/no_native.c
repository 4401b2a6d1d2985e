/* no_native.c — stands in for native.c in a build without MPI. */

#include "comm/transport/mpi/native.h"

bool tally_native_is_available(const tally_comm *c)
{
    (void)c;
    return false;
}

tally_status tally_native_run(tally_comm *c, native_collective which, void *v,
                              void *out, int n)
{
    (void)c, (void)which, (void)v, (void)out, (void)n;
    return TALLY_FAIL(UNSUPPORTED, "this build has no MPI");
}
