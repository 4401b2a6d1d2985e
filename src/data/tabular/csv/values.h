/* values.h — converts the cells of a table to the values that a frame stores. */

#ifndef TALLY_DATA_TABULAR_CSV_VALUES_H
#define TALLY_DATA_TABULAR_CSV_VALUES_H

#include "data/rows/rows.h"
#include "data/tabular/csv/csv_columns.h"

enum { TALLY_EXCERPT_MOST = 41 }; /* bytes of a cell in a message */

enum {
    TALLY_CODE_WORDS = 4
}; /* distinct words among numbers that are no longer typos */

/* What a text that is neither a number nor a date may be. */
enum {
    TALLY_LIKE_DURATION,
    TALLY_LIKE_RATIO,
    TALLY_LIKE_QUANTITY,
    TALLY_LIKE_NESTED,
    TALLY_LIKENESSES
};

/* The cells of one column that gave no value, or that suggest another kind. */
typedef struct tally_csv_gaps {
    size_t missing;
    size_t words;   /* in a numeric column of a training file */
    size_t unknown; /* categories that training did not have */

    /* What the column has had in a training file. */
    size_t numbers;                /* among categories */
    size_t like[TALLY_LIKENESSES]; /* among any kind */
    tally_date_profile dates;      /* among any kind; of dates also in other files */
    size_t undated;                /* among dates; they also count as missing */
    bool has_other_format;         /* one of those is no mere placeholder */
    bool padded;                   /* there is a value like 02134, */
    bool abbreviations;            /* one like EU, */
    bool has_na;                   /* or an NA that was read as missing */

    /* Private hosts exchange only the fields above. */
    char marker[TALLY_EXCERPT_MOST];   /* the first missing-value marker; "": none */
    char word[TALLY_EXCERPT_MOST];     /* the first of the words */
    char category[TALLY_EXCERPT_MOST]; /* the first of the unknown, or of the undated */
    tally_place place;                 /* of that word */
    size_t unconverted; /* times whose hour on the clock of training is uncertain */
} tally_csv_gaps;

/* What becomes of the dates of a file if their order or their format is unknown. */
typedef enum tally_unclear_dates {
    TALLY_DATES_AS_PLANNED, /* in a training file: they have the order of the schema */
    TALLY_DATES_MISSING,    /* with a warning */
    TALLY_DATES_REFUSED
} tally_unclear_dates;

/* A file that is being read, and the counts for its summary. */
typedef struct tally_csv_values {
    const tally_csv *options; /* borrowed */
    tally_row_reader file;    /* owned */
    tally_schema *schema;     /* borrowed */
    tally_frame *frame;       /* borrowed */
    bool learns;              /* the schema is inferred, and its categories grow */
    bool drops_rows;          /* that lack a value, although the schema fills them */
    tally_unclear_dates unclear_dates;
    struct tally_csv_cached *cache; /* owned */
    const char *path;               /* borrowed until close: the current file */
    size_t rows;
    bool totals;          /* a last row of totals was skipped */
    unsigned total_words; /* that other rows start with: totals.c */
    size_t missing;       /* cells */
    size_t unknown;       /* cells with a category that training did not have */
    tally_csv_gaps *gaps; /* owned; by column of the schema, then of the label */

    /* The following fields serve typed_values.c. */
    tally_strbuf cell;             /* one value as text */
    double marker_min, marker_max; /* of the numbers that mean missing */
    bool lists_dates;              /* a date means missing */
    bool has_model_units;          /* a DataFrame that is predicted */
} tally_csv_values;

/* Set the dialect and the schema first.  Returns TALLY_MEMORY. */
tally_status tally_csv_values_open(tally_csv_values *v);

/* *to <- the value of the slot's cell in the current record.  Returns TALLY_FORMAT with
 * the position and the options that help, or TALLY_MEMORY. */
tally_status tally_csv_values_read(tally_csv_values *v, const tally_csv_slot *s,
                                   tally_real *to);

/* The value to store for a time in the slot's column of dates. */
tally_real tally_csv_values_time(tally_csv_values *v, const tally_csv_slot *s,
                                 tally_time t);

/* Returns TALLY_FORMAT for a word in a numeric column, with the options that help. */
tally_status tally_csv_refuse_word(const tally_csv_values *v, const tally_csv_slot *s,
                                   tally_place place, const char *word);

void tally_csv_values_close(tally_csv_values *v);

/* typed_values.c: tally_csv_values_read for a row of the current batch of a. */
tally_status tally_typed_value_read(tally_csv_values *v, const tally_csv_slot *s,
                                    const tally_arrow_reader *a, size_t row,
                                    tally_real *to);

#endif
