/* polling.c — ranks sleep early only where they outnumber their CPUs. */

#include "comm/polling.h"

#include "kernels/gemm/gemm.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>

static tally_cpu_place place(uint64_t machine, uint64_t cpus)
{
    return (tally_cpu_place){
        .machine = machine, .bound = {{cpus}}, .quota = (double)INFINITY};
}

Test(polling, ranks_share_the_cpus_that_they_have_in_common)
{
    const tally_cpu_place all[] = {place(1, 0x3), place(1, 0x3), place(1, 0x3),
                                   place(1, 0xc), place(2, 0x3)};
    tally_cpu_place limited = all[3];

    cr_assert(eq(dbl, tally_polling_cpus(&all[0], all, 5, 1), 2.0 / 3));
    cr_assert(eq(dbl, tally_polling_cpus(&all[3], all, 5, 4), 2));
    cr_assert(eq(dbl, tally_polling_cpus(&all[4], all, 5, 1), 2));
    limited.quota = 2;
    cr_assert(eq(dbl, tally_polling_cpus(&limited, all, 5, 4), 0.5));
}

Test(polling, is_short_if_threads_outnumber_cpus)
{
    tally_gemm_threads(1);
    tally_polling_set_cpus(2.0 / 3);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_SHORT));
    tally_polling_set_cpus(1);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_LONG));
    tally_gemm_threads(2);
    cr_assert(eq(dbl, tally_polling_seconds(), TALLY_POLL_SHORT));
}
