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
    tally_time t[TALLY_DATE_ORDERS];

    cr_assert_not_null(copy);
    const bool is_date =
        tally_date_scan(&(tally_cell){memcpy(copy, text, n), (uint32_t)n}, false, t) >>
            order &
        1;

    if (is_date) tally_date_hours(&(tally_date_column){0}, t[order], &hours);
    free(copy);
    return is_date ? (int)hours : INVALID;
}

static uint32_t traits_of(const char *text, bool is_numeric)
{
    return tally_date_traits(&(tally_cell){text, (uint32_t)strlen(text)}, is_numeric);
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
        tally_time t[TALLY_DATE_ORDERS];
        double hours;

        cr_assert(tally_date_scan(&cell, false, t) >> TALLY_YEAR_FIRST & 1, "%s",
                  cell.at);
        cr_expect_eq(tally_date_hours(&d, t[TALLY_YEAR_FIRST], &hours),
                     cases[i].is_certain, "%s", cell.at);
        cr_expect_eq((int)hours % 24, cases[i].hour, "%s", cell.at);
    }
    cr_expect_eq(tally_time_zone_offset(tally_time_zone_find("-03:30"), 0), -12600);
    cr_expect_null(tally_time_zone_find("Europe/Atlantis"));
}

Test(dates, other_text_is_refused)
{
    static const char *const texts[] = {"1900-02-29",
                                        "2024-04-31",
                                        "2024-13-01",
                                        "9999-12-31",
                                        "2024-01/02",
                                        "10.1.2020.4",
                                        "2024-01-01 25:00",
                                        "2024-01-01 light rain?",
                                        "1.2.24",
                                        "30 Feb 2024",
                                        "17 Mar",
                                        "Mar 17th",
                                        "Sun Mar 17",
                                        "Mar 17 14:05:00",
                                        "17 Marzo 2024",
                                        "17 M\xc3\xa4r 2024",
                                        "3 marras 2024",
                                        "mar 17 sep 2024",
                                        "17 Mar 2024 - 18 Mar 2024",
                                        "17 Mar 2024 14",
                                        "MARCH1"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        cr_expect_eq(hours_of(texts[i], strlen(texts[i]), TALLY_DAY_FIRST), INVALID,
                     "%s", texts[i]);
}

Test(dates, a_short_cell_that_starts_with_a_digit_and_has_a_year_resembles_a_date)
{
    static const char *const dates[] = {"15 января 2024 года",
                                        "3 maj 2024",
                                        "2024 Јун",
                                        "2024. március",
                                        "1. 3. 2024",
                                        "2024. 03. 17.",
                                        "17.03.2024 г.",
                                        "2024-03",
                                        "03/2024",
                                        "2024年3月",
                                        "2024년 3월 17일",
                                        "20220415T080000Z",
                                        "2022-04-15T08",
                                        "2022-W15-5",
                                        "2022W155",
                                        "2022-105",
                                        "2022-04-15Z",
                                        "2022-04-15T08:00+02:00[Europe/Paris]"};
    static const char *const others[] = {
        "Москва 2024",
        "Ford Focus 2012",
        "INV-2024-0017",
        "5 шт",
        "1.0.24",
        "1.2.3",
        "1.3.24-beta",
        "10.1.12.4",
        "10-12",
        "10/12",
        "05/221",
        "LIST-01",
        "KES 50",
        "20221315T08",
        "120240",
        "2024",
        "2024 was the first year in which more than half of them left"};

    for (size_t i = 0; i < sizeof dates / sizeof *dates; i++) {
        cr_expect_eq(traits_of(dates[i], false) % TALLY_DATE_HAS_HOUR, TALLY_DATE_LIKE,
                     "%s", dates[i]);
        cr_expect_eq(traits_of(dates[i], true), 0, "%s", dates[i]);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        cr_expect_eq(traits_of(others[i], false), 0, "%s", others[i]);
}

Test(dates, a_cell_of_invalid_bytes_is_no_date_at_any_length)
{
    char text[256] = "1 ";

    for (size_t n = strlen(text); n + 1 < sizeof text; n++) {
        text[n] = '\xff';
        cr_expect_eq(traits_of(text, false), 0, "%zu bytes", n + 1);
    }
}

Test(dates, an_ambiguous_order_is_not_guessed)
{
    tally_date_profile p = {0};

    tally_date_profile_add(&p, traits_of("01/02/2024", false));
    cr_expect_eq(tally_date_detect(&p, 1, 0).order, TALLY_NO_DATE);
    cr_expect_eq(tally_date_detect(&p, 1, 1).order, TALLY_DAY_FIRST);
    tally_date_profile_add(&p, traits_of("01/13/2024", false));
    cr_expect_eq(tally_date_detect(&p, 2, 1).order, TALLY_MONTH_FIRST);
}

Test(dates, names_and_short_years_are_read_except_by_the_numeric_syntax)
{
    enum { MARCH_1 = 474792, MARCH_17 = MARCH_1 + 16 * 24 }; /* of 2024 */

    static const struct {
        const char *text;
        int hours;
        tally_date_order order;
    } cases[] = {
        {"24-03-17",                                MARCH_17,      TALLY_SHORT_YEAR_FIRST},
        {"24/3/1 14:05",                            MARCH_1 + 14,  TALLY_SHORT_YEAR_FIRST},
        {"24/03/17",                                MARCH_17,      TALLY_SHORT_YEAR_FIRST},
        {"24-Mar-17",                               MARCH_17,      TALLY_SHORT_YEAR_FIRST},
        {"70.01.02",                                24,            TALLY_SHORT_YEAR_FIRST},
        {"17.03.24",                                MARCH_17,      TALLY_DAY_FIRST       },
        {"17-MAR-24 02.05.00.000000 PM",            MARCH_17 + 14, TALLY_DAY_FIRST       },
        {"3-17-24",                                 MARCH_17,      TALLY_MONTH_FIRST     },
        {"Sun 3/17/2024, 2:05\u202fPM",             MARCH_17 + 14, TALLY_MONTH_FIRST     },
        {"17 mar 2024",                             MARCH_17,      TALLY_YEAR_FIRST      },
        {"17MAR2024:14:05:00",                      MARCH_17 + 14, TALLY_YEAR_FIRST      },
        {"2024-Mar-17",                             MARCH_17,      TALLY_YEAR_FIRST      },
        {"March 17, 2024 at 2 p.m.",                MARCH_17 + 14, TALLY_YEAR_FIRST      },
        {"Mar. 17, '24",                            MARCH_17,      TALLY_SHORT_YEAR_FIRST},
        {"Sunday, the 17th of March 2024",          MARCH_17,      TALLY_MONTH_FIRST     },
        {"Sun, 17 Mar 2024 14:05:00 +0100",         MARCH_17 + 14, TALLY_YEAR_FIRST      },
        {"Sun Mar 17 14:05:00 UTC 2024",            MARCH_17 + 14, TALLY_YEAR_FIRST      },
        {"Sun Mar 17 2024 14:05:00 GMT+0100 (CET)", MARCH_17 + 14, TALLY_YEAR_FIRST      },
        {"Mar-24",                                  MARCH_1,       TALLY_YEAR_FIRST      },
        {"March 2024",                              MARCH_1,       TALLY_DAY_FIRST       },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = cases[i].text;

        cr_expect_eq(hours_of(text, strlen(text), cases[i].order), cases[i].hours, "%s",
                     text);
        cr_expect_not(traits_of(text, true) >> cases[i].order & 1, "%s", text);
    }
}

Test(dates, the_values_show_where_a_short_year_is)
{
    enum { YMD = 3 }; /* the option */

    static const struct {
        const char *values;
        int given;
        tally_date_order order;
        bool is_unclear;
    } cases[] = {
        {"24/03/01+24/03/17+23/05/30",                            0,   TALLY_SHORT_YEAR_FIRST                                        },
        {"01/03/24+17/03/24+30/05/23",                            0,   TALLY_DAY_FIRST                                               },
        {"01/03/24+17/03/24+18/03/24+19/03/24+20/03/24+31/02/23", 0,   TALLY_DAY_FIRST,
         true},
        {"24/03/01+24/03/17+23/05/30",                                                       1,                               TALLY_DAY_FIRST                                     },
        {"99-03-17+98-03-17",                                                       1,                                        TALLY_SHORT_YEAR_FIRST         },
        {"24/03/17+24/03/18",                                                       0,                                        TALLY_DAY_FIRST,                                      true},
        {"24/03/17+24/03/18",                                                   YMD,                                                      TALLY_SHORT_YEAR_FIRST                                                            },
        {"24-03-17+24-03-18",                                 0,TALLY_NO_DATE,true},
        {"01-JAN-24+01-FEB-24",                                          0,                                                           TALLY_DAY_FIRST,                                                                                                                                                           true},
        {"Mar-24+Apr-24",             0,TALLY_YEAR_FIRST},
        {"Mar-24+Mar-25",                                         0,                               TALLY_NO_DATE                                                                                                                                      },
        {"Mar-30+Apr-01",                                         0,   TALLY_NO_DATE                     },
        {"Mar-30+Apr-01+May-99",                                         0,   TALLY_YEAR_FIRST                                                 },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        tally_date_profile p = {0};
        size_t count = 0;

        for (const char *at = cases[i].values; *at; count++) {
            const tally_cell cell = {at, (uint32_t)strcspn(at, "+")};

            tally_date_profile_add(&p, tally_date_traits(&cell, false));
            at += cell.n + (at[cell.n] == '+');
        }
        const tally_date_order order =
            tally_date_detect(&p, count, cases[i].given).order;

        cr_expect_eq(order, cases[i].order, "%s", cases[i].values);
        cr_expect_eq(tally_date_year_position(&p, cases[i].given) ==
                         TALLY_YEAR_IS_UNCLEAR,
                     cases[i].is_unclear, "%s", cases[i].values);
    }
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

        if (round % 3 == 1) strcpy(text, "Thu Feb 29 11:30 2024");
        if (round % 3 == 2) strcpy(text, "29th Feb '24 at 2 p.m.");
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
