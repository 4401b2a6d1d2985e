/* Durations, other quantities, lists and objects in the cells of a table. */

#include "base/text.h"
#include "data/scratch.h"
#include "data/source.h"
#include "data/tabular/csv/cells.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

TestSuite(quantities, .init = scratch_open, .fini = scratch_close);

static tally_cell cell_of(const char *text)
{
    return (tally_cell){text, (uint32_t)strlen(text)};
}

Test(quantities, durations_are_seconds)
{
    static const struct {
        const char *text;
        double seconds; /* NAN: it is none */
    } cases[] = {
        {"18:02",              64920   },
        {"18:02:00.250000000", 64920.25},
        {"6:02 PM",            64920   },
        {"12:00:01 am",        1       },
        {"18:02:00+01:00",     64920   },
        {"-36:00:00",          -129600 },
        {"1:23,5",             83.5    },
        {"3 days",             259200  },
        {"-1 days +23:59:00",  -60     },
        {"1 day, 0:00:01",     86401   },
        {"P1DT1H1M0.5S",       90060.5 },
        {"-PT90S",             -90     },
        {"P-1DT23H",           -3600   },
        {"P2W",                1209600 },
        {"P1M",                NAN     },
        {"PT",                 NAN     },
        {"P",                  NAN     },
        {"16:9",               NAN     },
        {"1:75",               NAN     },
        {"09:00-17:00",        NAN     },
        {"13:00 PM",           NAN     },
        {"3 days ago",         NAN     },
        {"00:11:22:33:44:55",  NAN     }
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const tally_cell c = cell_of(cases[i].text);
        double seconds;

        cr_assert(tally_cell_duration(&c, &seconds)
                      ? fabs(seconds - cases[i].seconds) < 1e-9
                      : isnan(cases[i].seconds),
                  "%s", cases[i].text);
    }
}

Test(quantities, units_are_told_from_codes)
{
    static const char *const with[] = {"$56.7M",      "2h 50m", "998 CC", "€1,2 Mio",
                                       "1,200 sq ft", "5'11\"", "20°C",   NULL};
    static const char *const without[] = {"12F",      "5f3a9c", "12 Main St", "123.jpg",
                                          "12@a.org", "1.2.3",  "A12",        NULL};

    for (size_t i = 0; with[i]; i++) {
        const tally_cell a = cell_of(with[i]), b = cell_of(without[i]);

        cr_assert(tally_cell_has_unit(&a), "%s", with[i]);
        cr_assert(not(tally_cell_has_unit(&b)), "%s", without[i]);
    }
}

/* Column x has `first` in the first 1,100 rows and `rest` in 100 more, with the number of the row for #. */
static tally_status open_table(tally_source *s, const char *first, const char *rest,
                               const char *options)
{
    TALLY_SCOPED_STRBUF text = {0};
    char word[1024];

    tally_strbuf_add_text(&text, "x\tz\ty\n");
    for (int i = 0; i < 1200; i++) {
        snprintf(word, sizeof word, "%d", i);
        tally_strbuf_add_replacing(&text, tally_passage_of(i < 1100 ? first : rest),
                                   "#", word);
        snprintf(word, sizeof word, "\t%d.5\t%d\n", i % 7, i % 2);
        tally_strbuf_add_text(&text, word);
    }
    scratch_write("table", text.at, text.n);
    snprintf(word, sizeof word, "csv:train=%s,scale=none,%s", scratch_path("table"),
             options);
    return tally_source_open_as(s, word, NULL);
}

Test(quantities, the_summary_says_how_a_column_is_read)
{
    static const char *const cases[][4] = {
        {"",             "PT#S",                  "label=y",           "2 features: x z"                               },
        {"#:10",         "#:5",                   "label=y",           "dropped: x (most rows have a unique value)"    },
        {"1:18",         "1:24",                  "label=y",           "2 features: x (2 values) z"                    },
        {"1:18",         "1:04",                  "label=y",           "2 features: x z"                               },
        {"1:18",         "1:24",                  "label=y,numbers=x", "2 features: x z"                               },
        {"$#.5M",        "-",                     "label=y",           "column x has quantities in an unknown notation"},
        {"#h 5m",        "#h",                    "label=y",
         "x (quantities in an unknown notation; write them as plain numbers)"                                          },
        {"[#.5 1.e-05]", "(np.float64(1), inf)",  "label=y",           "3 features: x[0] x[1]"                         },
        {"{'b': #.5}",   "{\"a\": {\"c\": [1]}}", "label=y",
         "3 features: x.a.c[0] x.b z"                                                                                  },
        {"{'b': #.5}",   "",                      "label=y,ignore=X",
         "1 feature: z; dropped: x (listed in ignore)"                                                                 },
        {"{'b': #.5}",   "",                      "target=x.b",        "regression target x.b"                         },
        {"{#: 1}",       "",                      "label=y",
         "x (lists or objects that cannot be split into columns)"                                                      },
        {"['#']",        "",                      "label=y",
         "x (lists or objects that cannot be split into columns)"                                                      }
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        tally_source s;

        expect_ok(open_table(&s, cases[i][0], cases[i][1], cases[i][2]));
        cr_assert(strstr(s.note, cases[i][3]) != NULL, "\"%s\" lacks \"%s\"", s.note,
                  cases[i][3]);
        tally_source_close(&s);
    }
}

Test(quantities, a_value_without_a_right_reading_is_refused)
{
    static const char *const cases[][4] = {
        {"59:30",   "1:02:03",   "label=y",  "write all its values in one unit"                 },
        {"#:00:00", "DNF",       "label=y",  "--data.missing DNF"                               },
        {"$#.5M",   "",          "target=x", "unknown notation; write column x as plain numbers"},
        {"#.5",     "3 days",    "target=x", "\"3 days\" is not a number"                       },
        {"[#, 1]",  "[1, 2, 3]", "label=y",  "line 1102, field 1: column x must have"           }
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        tally_source s;

        expect_fail(open_table(&s, cases[i][0], cases[i][1], cases[i][2]), FORMAT,
                    cases[i][3]);
    }
}
