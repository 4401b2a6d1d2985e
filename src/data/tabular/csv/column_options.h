/* column_options.h — the options that say how the columns of a table are read. */

#ifndef TALLY_DATA_TABULAR_CSV_COLUMN_OPTIONS_H
#define TALLY_DATA_TABULAR_CSV_COLUMN_OPTIONS_H

#include "data/tabular/csv/decimal_marks.h"
#include "data/tabular/label_checks.h"

/* These entries fit any struct of options that starts with a tally_csv. */
#define TALLY_CSV_COLUMN_OPTIONS(default_buckets)                                                                               \
    TALLY_OPTION(TEXT, tally_csv, ignore, NULL, NULL,                                                                           \
                 "columns to drop, such as id+name"),                                                                           \
        TALLY_OPTION(TEXT, tally_csv, words, NULL, NULL,                                                                        \
                     "numeric columns to treat as categorical, such as zip+month"),                                             \
        TALLY_OPTION(                                                                                                           \
            TEXT, tally_csv, numbers, NULL, NULL,                                                                               \
            "columns to treat as numeric although they look like identifiers"),                                                 \
        TALLY_OPTION(TEXT, tally_csv, missing, NULL, NULL,                                                                      \
                     "further values that mean missing, such as unknown+-999"),                                                 \
        TALLY_OPTION(FLAG, tally_csv, default_missing, "true", NULL,                                                            \
                     "NA, ?, nan and similar values mean missing"),                                                             \
        TALLY_OPTION(                                                                                                           \
            CHOICE, tally_csv, fill, "auto", "auto|true|false",                                                                 \
            "missing values; auto: a column with some gets an indicator; true: they are only "                                  \
            "imputed; false: their rows are dropped from the training set"),                                                    \
        TALLY_OPTION(CHOICE, tally_csv, header, "auto", TALLY_HEADERS,                                                          \
                     "whether the file has a header line"),                                                                     \
        TALLY_OPTION(CHOICE, tally_csv, separator, "auto", TALLY_SEPARATORS,                                                    \
                     "field separator; space: any number of blanks"),                                                           \
        TALLY_OPTION(CHOICE, tally_csv, point, "auto", TALLY_POINTS,                                                            \
                     "decimal separator"),                                                                                      \
        TALLY_ENCODING_OPTION(tally_csv, encoding, "the table"),                                                                \
        TALLY_OPTION(COUNT, tally_csv, classes_most, "1000", "[2, 65536]",                                                      \
                     "maximum number of distinct labels; more are an error"),                                                   \
        TALLY_OPTION(                                                                                                           \
            CHOICE, tally_csv, alike, "auto", TALLY_SIMILAR_CHOICES,                                                            \
            "categories that differ only in case or trailing punctuation; one: "                                                \
            "merge; apart: keep; auto: a rare one is merged, or as a label refused"),                                           \
        TALLY_OPTION(                                                                                                           \
            COUNT, tally_csv, words_most, "100", "[1, 65536]",                                                                  \
            "a categorical column with more distinct values is embedded or dropped"),                                           \
        TALLY_OPTION(                                                                                                           \
            CHOICE, tally_csv, embed, "auto", "auto|true|false",                                                                \
            "embed such columns; auto: unless words_most is changed, or a small table shows no effect on the label"),           \
        TALLY_OPTION(                                                                                                           \
            COUNT, tally_csv, min_frequency, "0", "[0, 1000000000]",                                                            \
            "embedded categories with fewer rows share one feature; 0: 5, or 2 if a small table shows an effect on the label"), \
        TALLY_OPTION(COUNT, tally_csv, buckets, default_buckets, "[2, 16777216]",                                               \
                     "maximum number of features of a hashed column"),                                                          \
        TALLY_OPTION(FLAG, tally_csv, dates, "true", NULL,                                                                      \
                     "turn dates into features, instead of reading them as text"),                                              \
        TALLY_OPTION(                                                                                                           \
            CHOICE, tally_csv, date_order, "auto", TALLY_DATE_ORDER_CHOICES,                                                    \
            "how to read 3/4/2024 or 24/03/17 in a file whose first rows do not show it; auto: as in training")

#endif
