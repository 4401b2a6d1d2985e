/* speeds.c — parses the relative speeds of simulated ranks, such as 1x1x2x0.5. */

#include "base/text.h"
#include "comm/transport/sim/sim.h"

#include <stdio.h>
#include <string.h>

static bool parse_speed(const char *text, size_t length, double *speed)
{
    char word[32];

    if (length >= sizeof word) return false;
    snprintf(word, sizeof word, "%.*s", (int)length, text);
    return tally_text_real(word, speed) && *speed >= 1e-6 && *speed <= 1e6;
}

tally_status sim_parse_speeds(const sim *options, double *speeds)
{
    const char *at = options->speeds;
    size_t count = 0;

    do {
        const size_t length = strcspn(at, "x");
        double speed;

        if (!parse_speed(at, length, &speed))
            return TALLY_FAIL(OPTION,
                              "comm sim: speeds=%s: expected numbers from 1e-6 to 1e6 "
                              "joined by x, as in 1x1x2x4",
                              options->speeds);
        if (count < options->ranks) speeds[count] = speed;
        count++;
        at += length;
    } while (*at++);
    if (options->ranks % count != 0)
        return TALLY_FAIL(OPTION,
                          "comm sim: %zu speeds for ranks=%zu; give one per rank, or a "
                          "pattern that repeats a whole number of times",
                          count, (size_t)options->ranks);
    for (size_t r = count; r < options->ranks; r++)
        speeds[r] = speeds[r - count];
    return TALLY_OK;
}
