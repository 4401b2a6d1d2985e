/* dates.c — dates against the C library's calendar, and on damaged text. */

#include "data/tabular/features/dates.h"

#include <criterion/criterion.h>

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { INVALID = -99999999 };

/* From a copy of exactly n bytes, for the sanitizer. */
static int hours_of(const char *text, size_t n, tally_date_order order)
{
    char *copy = malloc(n);
    double hours = 0;
    tally_time t;

    cr_assert_not_null(copy);
    const bool is_date =
        tally_date_read(&(tally_cell){memcpy(copy, text, n), (uint32_t)n}, order, &t);

    if (is_date) tally_date_hours(&(tally_date_column){0}, t, &hours);
    free(copy);
    return is_date ? (int)hours : INVALID;
}

Test(dates, agree_with_gmtime)
{
    char text[64];
    struct tm t;

    for (int hours = -1490000; hours < 2016000; hours += 997) {
        gmtime_r(&(time_t){(time_t)hours * 3600 + 3599}, &t);
        cr_assert_eq(
            hours_of(text, strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S.5+02:00", &t),
                     TALLY_DAY_FIRST),
            hours, "%s", text);
        cr_assert_eq(hours_of(text,
                              strftime(text, sizeof text, "%d.%m.%Y %H:%M PST", &t),
                              TALLY_DAY_FIRST),
                     hours, "%s", text);
        cr_assert_eq(hours_of(text,
                              strftime(text, sizeof text, "%m/%d/%Y %I:%M %p", &t),
                              TALLY_MONTH_FIRST),
                     hours, "%s", text);
    }
}

Test(dates, are_converted_to_the_zone_of_training)
{
    static const struct {
        const char *text;
        int hour; /* in Berlin */
        bool is_certain;
    } cases[] = {
        {"2024-03-31T00:59:59Z",       1,  true },
        {"2024-03-31 01:00 UTC",       3,  true },
        {"2024-10-27 06:29:00.5+0530", 2,  true },
        {"2024-10-27 06:30+05:30",     2,  true },
        {"2024-10-26 11:00 PM GMT-3",  3,  true },
        {"2150-07-01 12:00-01",        15, true },
        {"2024-07-01 12:00 PST",       12, false},
    };

    const tally_date_column d = {.zone = tally_time_zone_find("Europe/Berlin")};

    cr_assert_not_null(d.zone);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const tally_cell cell = {cases[i].text, (uint32_t)strlen(cases[i].text)};
        tally_time t;
        double hours;

        cr_assert(tally_date_read(&cell, TALLY_YEAR_FIRST, &t), "%s", cell.at);
        cr_expect_eq(tally_date_hours(&d, t, &hours), cases[i].is_certain, "%s",
                     cell.at);
        cr_expect_eq((int)hours % 24, cases[i].hour, "%s", cell.at);
    }
    cr_expect_eq(tally_time_zone_offset(tally_time_zone_find("-03:30"), 0), -12600);
    cr_expect_null(tally_time_zone_find("Europe/Atlantis"));
}

Test(dates, other_text_is_refused)
{
    static const char *const texts[] = {
        "1900-02-29",       "2024-04-31",      "2024-13-01",
        "9999-12-31",       "2024-01/02",      "10.1.2020.4",
        "2024-01-01 25:00", "2024-01-01 rain", "1.2.24"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        cr_expect_eq(hours_of(texts[i], strlen(texts[i]), TALLY_DAY_FIRST), INVALID,
                     "%s", texts[i]);
}

Test(dates, an_ambiguous_order_is_not_guessed)
{
    tally_date_profile p = {0};

    tally_date_profile_add(&p, &(tally_cell){"01/02/2024", 10});
    cr_expect_eq(tally_date_detect(&p, 1, 0).order, TALLY_NO_DATE);
    cr_expect_eq(tally_date_detect(&p, 1, 1).order, TALLY_DAY_FIRST);
    tally_date_profile_add(&p, &(tally_cell){"01/13/2024", 10});
    cr_expect_eq(tally_date_detect(&p, 2, 1).order, TALLY_MONTH_FIRST);
}

Test(dates, damaged_text_gives_valid_features)
{
    static const char bytes[] = "0123456789-/.: TPM\xff";
    tally_date_column d = {TALLY_YEAR_FIRST, .hour = true};
    tally_date_term term[TALLY_DATE_TERMS_MAX];
    unsigned seed = 1;

    tally_date_fit(&d, 470000, 480000, 1e6);
    cr_assert_eq(tally_date_terms(&d, term), TALLY_DATE_TERMS_MAX);
    for (int round = 0; round < 20000; round++) {
        char text[] = "2024-02-29 11:30:15 PM";

        for (int i = 0; i < round % 4; i++)
            text[(size_t)rand_r(&seed) % sizeof text] =
                bytes[(size_t)round / 4 % sizeof bytes];
        const int hours =
            hours_of(text, 1 + (size_t)rand_r(&seed) % sizeof text, d.order);

        for (size_t k = 0, index; k < TALLY_DATE_TERMS_MAX; k++) {
            const double value = tally_date_term_value(&term[k], hours, &index);

            if (!(value >= -1 && value <= 1 && index < term[k].width))
                cr_assert(false, "round %d", round);
        }
    }
}
