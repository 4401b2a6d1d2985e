/* transport.c — the transport's name for libraries other than the build's. */

#include "comm/transport/mpi/transport.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <stdlib.h>

static void expect(const char *version, const char *name)
{
    const tally_transport t = tally_transport_identify(version);

    cr_expect(eq(str, (char *)t.name, (char *)name));
    cr_expect(not(t.is_tcp));
}

Test(transport, is_the_device_of_mpich_with_the_settings_of_that_device)
{
    unsetenv("UCX_NET_DEVICES");
    setenv("UCX_TLS", "rc,sm", 1);
    setenv("FI_PROVIDER", "verbs\xff", 1);
    expect(
        "MPICH Version:\t4.0.2\nMPICH Device:\tch4:ucx\nMPICH configure:\t--with-ofi",
        "ch4:ucx, UCX_TLS=rc,sm");
    expect("MPICH Device:       ch4:ofi\n", "ch4:ofi, FI_PROVIDER=verbs?");
}

Test(transport, is_unknown_unless_the_library_tells)
{
    unsetenv("UCX_TLS");
    unsetenv("UCX_NET_DEVICES");
    unsetenv("FI_PROVIDER");
    expect("MPICH Device:\tch4:ofi,ucx\n", "unknown: one of ch4:ofi,ucx");
    expect("MPI VERSION    : CRAY MPICH version 8.1.28.29 (ANL base 3.4a2)", "unknown");
}
