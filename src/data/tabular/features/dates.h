/* dates.h — dates and times in a table, and the features that they become.
 *
 * A date is a number: the whole hours since 1970 on its own clock, which a float holds exactly. */

#ifndef TALLY_DATA_TABULAR_FEATURES_DATES_H
#define TALLY_DATA_TABULAR_FEATURES_DATES_H

#include "data/tabular/csv/records.h"

#include <jansson.h>

/* What comes first.  A date that starts with its year is read in any order. */
typedef enum tally_date_order {
    TALLY_NO_DATE,
    TALLY_YEAR_FIRST,
    TALLY_DAY_FIRST,
    TALLY_MONTH_FIRST,
    TALLY_DATE_ORDERS
} tally_date_order;

#define TALLY_DATE_MISSING (-1e7) /* earlier than any date */

/* false if the cell is no valid date of the years 1800 to 2199. */
bool tally_date_read(const tally_cell *c, tally_date_order order, double *hours);

/* Of the first values of a column. */
typedef struct tally_date_profile {
    uint32_t readable[TALLY_DATE_ORDERS];
    bool has_times;
} tally_date_profile;

void tally_date_profile_add(tally_date_profile *p, const tally_cell *c);

typedef struct tally_date_column {
    tally_date_order order;
    int first, last;           /* the range of training */
    int period;                /* hours that share a one-hot feature; 0: none */
    int season, weekday, hour; /* whether these are features */
} tally_date_column;

/* TALLY_NO_DATE unless most of so many values are dates, and their order is certain. */
tally_date_column tally_date_detect(const tally_date_profile *p, size_t values);

/* Chooses the features that so many rows can train. */
void tally_date_fit(tally_date_column *d, double first, double last, double rows);

json_t *tally_date_to_json(const tally_date_column *d);
bool tally_date_from_json(tally_date_column *d, json_t *json);

/* A term is a function of u = (hours - origin) / unit.  It sets at most one of `width` features. */
typedef enum tally_date_term_kind {
    TALLY_DATE_ABSENT, /* 1 for a missing date, whose other terms are 0 */
    TALLY_DATE_TREND,  /* u, clamped to [-1, 1] */
    TALLY_DATE_WAVE,   /* cos u */
    TALLY_DATE_CYCLE,  /* 1 at floor(u) mod width */
    TALLY_DATE_PERIOD  /* 1 at floor(u), if there is such a feature */
} tally_date_term_kind;

typedef struct tally_date_term {
    tally_date_term_kind kind;
    size_t width;
    double origin, unit;
} tally_date_term;

enum { TALLY_DATE_TERMS_MAX = 9 };

/* Returns their number. */
size_t tally_date_terms(const tally_date_column *d,
                        tally_date_term term[TALLY_DATE_TERMS_MAX]);

double tally_date_term_value(const tally_date_term *t, double hours, size_t *index);

#endif
