/* schema.h — the columns and classes of a table, inferred from the training file and
 * applied to all others. */

#ifndef TALLY_DATA_SCHEMA_H
#define TALLY_DATA_SCHEMA_H

#include "tally/source.h"

#include "data/tabular/csv/cells.h"
#include "data/tabular/features/dates.h"
#include "data/tabular/labels.h"

#include <jansson.h>

typedef enum tally_column_kind {
    TALLY_IGNORED,
    TALLY_NUMBER,  /* one feature and those of its levels, or those of a date */
    TALLY_CATEGORY /* one-hot: a feature per category */
} tally_column_kind;

enum { TALLY_REMARK_MOST = 64 };

typedef struct tally_column {
    char *name; /* owned; "": unnamed */
    tally_column_kind kind;
    bool declared; /* in training: an option has set its kind */
    char why
        [TALLY_REMARK_MOST]; /* the reason for ignoring it, or a remark for the summary */
    char mark;               /* the decimal mark of training; 0: it showed none */
    char unit[TALLY_UNIT_MOST]; /* a currency, "%" or "" */
    bool is_unknown_missing;    /* an unknown category sets the indicator too */
    /* is_optional: a file may lack it, as it is mostly empty, or may hold codes or spelled-out dates. */
    bool is_optional;
    bool has_indicator; /* a last feature is 1 if the value is missing */
    bool
        takes_words; /* numbers that may be codes: a word among them counts as missing */
    bool is_duration;   /* or a time of day: a number of seconds in any notation */
    bool has_levels;    /* the nearest integer of a number is also a category */
    bool asinh;         /* a scaled number becomes its inverse hyperbolic sine */
    double from, by;    /* a number x is scaled to (x - from) / by */
    double empty;       /* replaces a missing value, before scaling */
    tally_labels words; /* owned; the categories */
    /* buckets: further features, which categories share: features/categories.h. */
    size_t buckets;
    tally_date_column date;
} tally_column;

static inline bool tally_column_has_categories(const tally_column *c)
{
    return c->kind == TALLY_CATEGORY || (c->kind == TALLY_NUMBER && c->has_levels);
}

/* The index that stands for a missing category. */
static inline int32_t tally_category_of_missing(const tally_column *c)
{
    return c->has_indicator ? (int32_t)(c->words.count + c->buckets) : -1;
}

/* Whether a row without this value is incomplete.  Dates and embedded columns have a feature for that. */
static inline bool tally_column_is_required(const tally_column *c)
{
    return c->kind != TALLY_IGNORED && !c->buckets && !c->date.order;
}

typedef struct tally_schema {
    size_t count;
    tally_column *column; /* owned; in the order of the training file */
    char separator;       /* of the training file; 0: unknown */
    bool named; /* the file has a header; otherwise columns match by position */
    bool exact; /* cells are literal: no trimming, no NA */
    bool fills; /* impute missing values; otherwise drop their rows */
    /* total_words: those that rows of training start with: tabular/csv/totals.c. */
    unsigned total_words;
    /* Restrictions that a stored model was trained with; an inferred schema has none. */
    bool has_text_cells;     /* declared types and time zones are ignored */
    bool has_verbatim_lists; /* each spelling of a list is a category of its own */
    bool has_numeric_dates;  /* features/date_syntax.c */
    bool
        skips_unclear_dates; /* in a labeled file they are missing instead of refused */
    size_t label; /* index of the label column, which is TALLY_IGNORED in `column` */
    /* target: the label; if TALLY_CATEGORY, its categories are the classes. */
    tally_column target;
} tally_schema;

/* One column as JSON; NULL if a category is not UTF-8.  c is closed also after a failure. */
json_t *tally_column_to_json(const tally_column *c);
tally_status tally_column_parse(tally_column *c, const json_t *json);
void tally_column_close(tally_column *c);

/* The schema of an open source csv. */
const tally_schema *tally_csv_schema(const tally_source *s);

/* The label of a value of a regression target: see TALLY_TARGET_UNIT. */
int32_t tally_target_label(const tally_column *c, double value);

/* Features of a sample. */
size_t tally_schema_features(const tally_schema *schema);

/* Whether a column is a date or has buckets. */
bool tally_schema_has_embedded(const tally_schema *schema);

/* 1 for regression. */
size_t tally_schema_classes(const tally_schema *schema);

/* The caller frees the JSON text; NULL if out of memory or if a category is not
 * UTF-8. */
char *tally_schema_print(const tally_schema *schema);

/* Parses text into schema, which must be closed also after a failure.  Returns
 * TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_schema_parse(tally_schema *schema, const char *text);

/* Parses an unfinished schema, which need not have features yet. */
tally_status tally_schema_parse_columns(tally_schema *schema, const char *text);

void tally_schema_close(tally_schema *schema);

#endif
