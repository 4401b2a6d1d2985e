/* The intervals that follow from a series of durations. */

#include "run/training/pacing.h"

#include <criterion/criterion.h>

#include <math.h>

enum { MAX_SAVES = 6 };

Test(pacing, only_repeated_slow_saves_lengthen_the_interval)
{
    /* clang-format off */
    static const struct {
        const char *name;
        double seconds[MAX_SAVES], interval[MAX_SAVES];
    } table[] = {
        {"fast",             {1, 1, 1, 1, 1, 1},             {600, 600, 600, 600, 600, 600}},
        {"a slow first one", {900, 1, 1, 1, 1, 1},           {600, 600, 600, 600, 600, 600}},
        {"two outliers",     {1, 900, 9e4, 1, 900, 1},       {600, 600, 600, 600, 600, 600}},
        {"an early outage",  {900, 900, 1, 1, 1, 1},         {600, 3600, 600, 600, 600, 600}},
        {"a long outage",    {1, 900, 900, 900, 1, 900},     {600, 600, 600, 3600, 600, 600}},
        {"slow",             {60, 60, 900, 60, 50, 60},      {600, 1800, 1800, 1800, 1500, 1500}},
        {"very slow",        {900, 900, 900, 900, 900, 900}, {600, 3600, 7200, 14400, 27000, 27000}},
    };

    /* clang-format on */

    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        pacing_history h = {0};

        for (int k = 0; k < MAX_SAVES; k++) {
            h = pacing_record(h, PACED_SAVE, table[i].seconds[k]);
            const double interval =
                pacing_save_interval(h.spacing, 0, (double)INFINITY);

            cr_expect(fabs(interval - table[i].interval[k]) < 1e-9, "%s, save %d: %g s",
                      table[i].name, k + 1, interval);
        }
    }
}

Test(pacing, the_first_save_spaces_short_epochs)
{
    cr_expect(pacing_record((pacing_history){0}, PACED_SAVE, 2).spacing == 60);
    cr_expect(pacing_record((pacing_history){0}, PACED_SAVE, 900).spacing == 600);
}

Test(pacing, slow_steps_and_requests_only_shorten_the_interval)
{
    /* The spacing, the step, the request, and the interval. */
    static const double table[][4] = {
        {0,    60,  (double)INFINITY, 540 },
        {30,   9e4, (double)INFINITY, 30  },
        {1800, 60,  (double)INFINITY, 1800},
        {1800, 10,  100,              95  },
        {0,    10,  9e4,              590 },
    };

    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const double *row = table[i];

        cr_expect(fabs(pacing_save_interval(row[0], row[1], row[2]) - row[3]) < 1e-9,
                  "row %zu", i);
    }
}

Test(pacing, one_slow_validation_does_not_delay_the_next)
{
    static const double seconds[] = {900, 1, 900, 10, 10, 10},
                        interval[] = {295, 295, 295, 295, 1000, 1000};
    pacing_history h = {0};

    for (size_t k = 0; k < sizeof seconds / sizeof *seconds; k++) {
        h = pacing_record(h, PACED_SUBSET, seconds[k]);
        cr_expect(fabs(pacing_subset_interval(h.spacing, 10) - interval[k]) < 1e-9,
                  "validation %zu", k + 1);
    }
}
