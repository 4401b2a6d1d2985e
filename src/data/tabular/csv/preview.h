/* preview.h — the first records of a delimited text, and what each column holds in them. */

#ifndef TALLY_DATA_TABULAR_CSV_PREVIEW_H
#define TALLY_DATA_TABULAR_CSV_PREVIEW_H

#include "data/tabular/csv/cells.h"
#include "data/tabular/features/dates.h"

enum {
    TALLY_PREVIEW_RECORDS = 1000,
    TALLY_PREVIEW_TOP = 40 /* the table starts within this many records */
};

/* Blank records are left out.  The cells are valid until the stream moves. */
typedef struct tally_preview {
    char separator;
    int quotes;      /* set by the caller */
    size_t unquoted; /* records whose quotes are read as text */
    size_t count;
    size_t columns;                          /* cells of most records */
    size_t first[TALLY_PREVIEW_RECORDS + 1]; /* index of each record's first cell */
    size_t line[TALLY_PREVIEW_RECORDS];
    tally_cell *cell;       /* owned */
    size_t capacity, bytes; /* bytes: where the next record starts */
} tally_preview;

/* The values of one column; missing ones do not count. */
typedef struct tally_profile {
    size_t values, distinct;
    size_t numbers;        /* with either decimal mark */
    size_t points, commas; /* numbers that only this mark can read */
    size_t durations;      /* or times of day; SIZE_MAX: the file declares that type */
    size_t ratios;         /* those of them that may be ratios */
    size_t whole;          /* integers without a unit */
    size_t bare, padded;   /* digits only; these with a leading zero and four digits */
    bool has_leading_zero; /* in digits of any length, such as 07 */
    double least, most;
    bool rising,
        counts;   /* each is above the one before; 0, 1, 2, ... or 1, 2, 3, ... */
    double words; /* about; scripts without blanks count by their characters */
    tally_cell first;
    bool is_index; /* by the metadata of the file, like the next field */
    tally_declared_type type;
    bool is_split, is_item; /* see nested.h */
    bool is_partition;      /* only an empty value is missing */
    bool abbreviations;     /* there is a value like EU or APAC */
    char ambiguous;     /* the mark in a number like 1,234, which has two readings */
    tally_cell example; /* such a number */
    size_t line;        /* of the example */
    bool awaits_mark;   /* no record so far has shown the decimal mark */
    char unit[TALLY_UNIT_MOST];
    tally_date_profile dates;
    tally_date_reader date_reader; /* has no order until the first cell is read */
} tally_profile;

static inline size_t tally_preview_width(const tally_preview *p, size_t record)
{
    return p->first[record + 1] - p->first[record];
}

/* A record that is too short has empty cells. */
tally_cell tally_preview_cell(const tally_preview *p, size_t record, size_t column);

/* Extends the first window of s until it has enough lines, however long they are. */
tally_status tally_preview_extend(tally_stream *s);

/* Splits the window; separator 0 is detected.  p is zeroed or holds an earlier preview.
 * Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_preview_read(tally_preview *p, const tally_stream *s, char separator,
                                bool exact);

tally_status tally_preview_append(tally_preview *p, const tally_records *r);

bool tally_preview_is_full(const tally_preview *p);

/* Whether a cell occurs again in its column. */
bool tally_preview_recurs(const tally_preview *p, size_t record, size_t column);

/* The profile of a column, over the records from `first` on. */
tally_profile tally_preview_profile(const tally_preview *p, size_t first, size_t column,
                                    const tally_notation *n);

static inline bool tally_profile_is_numeric(const tally_profile *p)
{
    return p->numbers > 0 && 2 * p->numbers >= p->values;
}

#endif
