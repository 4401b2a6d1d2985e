/* The clock is given readings that lie in the past of the monotonic clock, or in its future. */

#include "base/system/running_clock.h"

#include "base/system/clock.h"

#include <criterion/criterion.h>

#include <math.h>

Test(running_clock, counts_short_gaps_and_one_tick_of_a_long_one)
{
    /* The monotonic and the running time.  The fifth was read before the pause. */
    static const double table[][2] = {
        {10,     10  },
        {10.1,   10.1},
        {10.3,   10.3},
        {1000,   10.4},
        {10.3,   10.4},
        {1000.2, 10.6},
        {1001.2, 10.7},
    };

    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        cr_expect(fabs(tally_running_seconds_at(table[i][0]) - table[i][1]) < 1e-9,
                  "row %zu", i);
}

Test(running_clock, takes_the_pauses_out_of_a_past_duration)
{
    const double begin = tally_monotonic_seconds() - 5;

    for (int k = 0; k <= 10; k++)
        tally_running_seconds_at(begin + 0.1 * k);
    cr_expect(fabs(tally_running_part(tally_monotonic_seconds() - begin) - 1.1) < 0.5);
    cr_expect(tally_running_part(2) < 0.5);
}
