/* dates.h — dates and times in a table, and the features that they become.
 *
 * A date is a number: the whole hours since 1970 on the clock of training, which a float holds exactly. */

#ifndef TALLY_DATA_TABULAR_FEATURES_DATES_H
#define TALLY_DATA_TABULAR_FEATURES_DATES_H

#include "data/tabular/csv/records.h"
#include "data/tabular/features/time_zone.h"

#include <jansson.h>

/* What comes first.  A date with only one reading, such as 2024-03-31 or 31 Mar 2024, is read in any order. */
typedef enum tally_date_order {
    TALLY_NO_DATE,
    TALLY_YEAR_FIRST,
    TALLY_DAY_FIRST,
    TALLY_MONTH_FIRST,
    TALLY_SHORT_YEAR_FIRST, /* of two digits */
    TALLY_DATE_ORDERS
} tally_date_order;

/* The choices of the option date_order. */
#define TALLY_DATE_ORDER_CHOICES "auto|dmy|mdy|ymd"

/* TALLY_YEAR_FIRST for auto. */
static inline tally_date_order tally_date_given_order(int choice)
{
    return (tally_date_order)(TALLY_YEAR_FIRST + choice);
}

#define TALLY_DATE_MISSING (-1e7) /* earlier than any date */

/* A point in time as its source shows it. */
typedef struct tally_time {
    int64_t seconds; /* since 1970 on its own clock */
    int32_t offset;  /* of that clock, in seconds east of UTC */
    bool has_offset;
} tally_time;

/* Whether t is in the years 1800 to 2199. */
static inline bool tally_time_is_in_range(tally_time t)
{
    return t.seconds >= INT64_C(-5364662400) && t.seconds < INT64_C(7258118400);
}

static inline bool tally_year_is_in_range(int year)
{
    return year >= 1800 && year <= 2199;
}

/* What a cell shows of its column's format.  Bit `order` is set if it is a valid date in that order. */
enum {
    TALLY_DATE_LIKE =
        1 << TALLY_NO_DATE, /* a date, or almost one, such as 3 maj 2024 or 31-Mar */
    TALLY_DATE_HAS_HOUR = 1 << TALLY_DATE_ORDERS,
    TALLY_DATE_FULL_SYNTAX = 1 << 6, /* the numeric syntax lacks it */
    TALLY_DATE_SHORT_YEAR =
        1 << 7, /* its first or its last number is a year of two digits */
    TALLY_DATE_USUAL_YEAR_LAST = 1
                                 << 8, /* by convention the last: 17/03/24, 17-MAR-24 */
    TALLY_DATE_FIRST_LOW = 1 << 9,     /* the first number is 1 to 3, */
    TALLY_DATE_FIRST_HIGH = 1 << 10,   /* or 28 to 31 */
    TALLY_DATE_LAST_LOW = 1 << 11,
    TALLY_DATE_LAST_HIGH = 1 << 12,
    TALLY_DATE_ODD_MONTH = 1 << 13, /* of a value like Mar-24, as are the next two */
    TALLY_DATE_EVEN_MONTH = 1 << 14,
    TALLY_DATE_NO_DAY = 1 << 15,          /* its number can only be a year */
    TALLY_DATE_READ_YEAR_FIRST = 1 << 16, /* how a reader has taken a short year */
    TALLY_DATE_READ_YEAR_LAST = 1 << 17,
    TALLY_DATE_MAY_BE_CODE = 1 << 18 /* unread, such as 2024-03, or the code 2023-24 */
};

/* Returns the traits of a cell, and sets t[order] for each valid order.  is_numeric: only by the numeric
 * syntax of date_syntax.c. */
uint32_t tally_date_scan(const tally_cell *c, bool is_numeric,
                         tally_time t[TALLY_DATE_ORDERS]);

static inline uint32_t tally_date_traits(const tally_cell *c, bool is_numeric)
{
    tally_time t[TALLY_DATE_ORDERS];

    return tally_date_scan(c, is_numeric, t);
}

/* Unlike "pending", 0000-00-00 or 9999-12-31, which stand for no date. */
bool tally_date_may_be_other_format(const tally_cell *c);

/* The range of the UTC offsets of some times.  A zeroed struct is empty. */
typedef struct tally_utc_offsets {
    int32_t any, min, max;
} tally_utc_offsets;

static inline void tally_utc_offsets_merge(tally_utc_offsets *o, tally_utc_offsets more)
{
    if (!more.any) return;
    if (!o->any || more.min < o->min) o->min = more.min;
    if (!o->any || more.max > o->max) o->max = more.max;
    o->any = true;
}

/* Which date formats fit the values of a column. */
typedef struct tally_date_profile {
    uint64_t readable[TALLY_DATE_ORDERS]; /* the first counts TALLY_DATE_LIKE */
    uint64_t months;                      /* values like Mar-24 */
    uint32_t traits;                      /* of any value */
    bool is_declared;                     /* by the file, like the next field */
    const tally_time_zone *zone;          /* or NULL */
} tally_date_profile;

void tally_date_profile_add(tally_date_profile *p, uint32_t traits);

/* The values like Mar-24, if their numbers may be days; otherwise 0. */
uint64_t tally_date_unclear_months(const tally_date_profile *p);

typedef enum tally_year_position {
    TALLY_YEAR_IS_UNCLEAR,
    TALLY_YEAR_IS_FIRST,
    TALLY_YEAR_IS_LAST /* also if no year has two digits */
} tally_year_position;

/* Where a year of two digits is.  given, here and below: the option date_order. */
tally_year_position tally_date_year_position(const tally_date_profile *p, int given);

/* Whether nothing supports the position in which readers have taken such years, or later values contradict
 * it.  trained: TALLY_NO_DATE for a training file. */
bool tally_date_year_is_guessed(const tally_date_profile *read,
                                tally_date_order trained, int given);

/* Reads one column of one file, whose first values may not show its order. */
typedef struct tally_date_reader {
    tally_date_order order; /* if it is not certain, that of training */
    bool is_numeric, is_certain;
    bool has_guessed; /* a date with two readings was read in that order */
    bool has_dates;
    int others;     /* changes among the values with digits before the first date */
    uint64_t other; /* the hash of the last of them */
} tally_date_reader;

typedef enum tally_date_result {
    TALLY_DATE_VALID,
    TALLY_DATE_INVALID,
    TALLY_DATE_AMBIGUOUS, /* it has two readings, or shows that earlier ones were misread */
    TALLY_DATE_UNKNOWN_FORMAT /* several values look like dates, and none is one */
} tally_date_result;

/* The profile of the first values decides the order, or else the option, or else training.  Set r->order
 * and r->is_numeric first, in a zeroed struct. */
void tally_date_reader_open(tally_date_reader *r, const tally_date_profile *p,
                            int given, bool is_training);

/* Also adds the cell to `read`. */
tally_date_result tally_date_reader_next(tally_date_reader *r, const tally_cell *c,
                                         tally_time *t, tally_date_profile *read);

typedef struct tally_date_column {
    tally_date_order order;
    int first, last;             /* the range of training */
    int period;                  /* hours that share a one-hot feature; 0: none */
    int season, weekday, hour;   /* whether these are features */
    const tally_time_zone *zone; /* of training; NULL: its data names none */
    tally_utc_offsets offsets;   /* of training, if there is no zone */
    bool is_ambiguous;           /* like 24-03-17 or Mar-24, which may also be a code */
} tally_date_column;

/* *hours <- t on the clock of training.  Returns false if that is uncertain: only one of the two has a
 * time zone, or training had several offsets and t has another. */
bool tally_date_hours(const tally_date_column *d, tally_time t, double *hours);

/* TALLY_NO_DATE unless most of so many values are dates, and their order is shown or given. */
tally_date_column tally_date_detect(const tally_date_profile *p, size_t values,
                                    int given);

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
