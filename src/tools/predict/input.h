/* input.h — the rows that are to be answered: samples for the model, and cells that are
 * written beside the answers. */

#ifndef TALLY_TOOLS_PREDICT_INPUT_H
#define TALLY_TOOLS_PREDICT_INPUT_H

#include "tally/source.h"

#include "data/schema.h"
#include "data/tabular/csv/dialect.h"

enum { PREDICT_ROWS = 1024 }; /* at a time */

/* Where they come from; all borrowed. */
typedef struct predict_asked {
    const char *file, *data, *read; /* as the command line has them; NULL: not there */
    const char *const *files;       /* all of them, file is the first */
    size_t count;
    const char *run;     /* for error sentences */
    const char *trained; /* the data of that run, as --data has it */
    const char *schema;  /* what it means; NULL: the run does not say */
} predict_asked;

typedef struct predict_rows predict_rows;

/* Of a table with columns (table.c), of files with a picture each (pictures.c), and of all
 * else (samples.c). */
typedef struct predict_kind {
    size_t size; /* of r->inner, which is zeroed */
    tally_status (*open)(predict_rows *r, const predict_asked *a);
    void (*turn)(predict_rows *r);
    tally_status (*next)(predict_rows *r, bool *found);
    void (*close)(predict_rows *r); /* also after a failed open */
} predict_kind;

extern const predict_kind predict_table, predict_samples, predict_pictures;

struct predict_rows {
    tally_schema schema;        /* owned; its target has the classes */
    tally_source source;        /* what the model sees */
    tally_split split;          /* of it */
    uint64_t first;             /* row of the source that begins the piece at hand */
    const tally_dialect *form;  /* of the cells */
    const tally_records *cells; /* of the row that came last */
    size_t count;               /* rows so far */
    size_t missing, unknown; /* cells without a value; with a word that training had not
                              */
    size_t left_out;         /* files that have no picture */
    const predict_kind *kind;
    void *inner; /* owned */
};

/* r, which stays where it is, must be closed also after a failure.  Returns what the
 * data returns, or TALLY_OPTION when the run does not fit it. */
tally_status predict_rows_open(predict_rows *r, const predict_asked *a);

/* Begins a piece of PREDICT_ROWS at most; steps to the next row, *found: false behind
 * the last. */
void predict_rows_turn(predict_rows *r);
tally_status predict_rows_next(predict_rows *r, bool *found);

void predict_rows_close(predict_rows *r);

/* Rows that are no table: what names each is the one cell beside its answer. */
typedef struct predict_single {
    tally_dialect form;
    tally_records cells;
    tally_cell cell;
    char *names[1];
    char text[4096 + 32]; /* of the cell; a number is read eight bytes at a time */
} predict_single;

/* r->schema <- the classes that `schema` has (NULL: as many as the source), and a column
 * of that name; r->form and r->cells are then those of p.  TALLY_MEMORY. */
tally_status predict_single_open(predict_single *p, predict_rows *r, const char *schema,
                                 const char *column);

/* The cell of the row at hand. */
void predict_single_set(predict_single *p, const char *text);

/* Sets the options that --read has. */
tally_status predict_read_options(const predict_asked *a, const tally_about *about,
                                  void *options);

#endif
