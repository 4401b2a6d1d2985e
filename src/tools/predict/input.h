/* input.h — the input of `tally predict`: samples for the model, and the cells that are
 * written beside their predictions. */

#ifndef TALLY_TOOLS_PREDICT_INPUT_H
#define TALLY_TOOLS_PREDICT_INPUT_H

#include "tally/source.h"

#include "data/rows/listing.h"
#include "data/rows/rows.h"
#include "data/schema.h"
#include "tools/predict/counts.h"

#include <jansson.h>

enum { PREDICT_BATCH = 1024 }; /* samples */

/* --data.KEY VALUE */
typedef struct predict_option {
    char key[64];
    const char *value; /* borrowed */
} predict_option;

/* What the command line and the run say about the input; all borrowed. */
typedef struct predict_request {
    const char *data, *read;  /* from the command line; NULL: not given */
    const char *const *files; /* from there too; they end with NULL */
    size_t count;
    const predict_option *options;
    size_t option_count;
    const char *run;           /* for error messages */
    const char *training_data; /* the data of that run, as --data has it */
    const json_t *schema;      /* of that data; NULL: the run has none */
    const char *schema_text;   /* the same as text */
    const char *model_folder;  /* of a pretrained model, or "" */
} predict_request;

typedef struct predict_input predict_input;

/* One for tables (table.c), one for image files (images.c), one for texts (texts.c), one for
 * graphs (nodes.c), and one for any other source (source.c). */
typedef struct predict_reader {
    size_t size; /* of r->inner, which is zeroed */
    tally_status (*open)(predict_input *r, const predict_request *a); /* at part 0 */
    tally_status (*open_part)(predict_input *r, size_t part);         /* a later one */
    void (*begin_batch)(predict_input *r); /* of at most PREDICT_BATCH samples */
    tally_status (*next)(predict_input *r, bool *found); /* false: the part has ended */
    void (*close)(predict_input *r);                     /* also after a failed open */
} predict_reader;

extern const predict_reader predict_table, predict_source, predict_images,
    predict_texts, predict_nodes;

struct predict_input {
    tally_schema schema;       /* owned; its target has the classes */
    tally_source source;       /* what the model sees */
    tally_split split;         /* of it */
    uint64_t first;            /* the source's index of the first sample of the batch */
    const tally_dialect *form; /* of the cells */
    const tally_records *cells;  /* of the last sample */
    const tally_row_reader *row; /* that has read them, or NULL */
    const size_t *text_columns;  /* two, which never hold numbers; or NULL */
    const char *last_column;     /* as in predict_writer */
    tally_file_list files;       /* owned */
    size_t parts; /* that ranks can read separately: files, or groups of images */
    predict_counts counts;
    bool is_stdin, has_small_parts;
    bool is_silent; /* another rank reads the same samples, and prints the warnings */
    char omissions[1024];  /* other files and folders, each part after "; " */
    tally_strbuf warnings; /* about the parts, each with its NUL */
    const predict_reader *reader;
    void *inner; /* owned */
};

/* r does not move, and must be closed also after a failure.  Fails as the source does, or
 * with TALLY_OPTION when the input does not fit the run. */
tally_status predict_input_open(predict_input *r, const predict_request *a);

/* Appends to r->files the parts in a file, a pattern or a folder: its test split, or else its
 * training split.  extensions: of the parts; NULL: rows or arrays. */
tally_status predict_input_list(predict_input *r, const char *path,
                                const char *extensions);

/* Lists the files of the request, or else those of `path`, with one part for each. */
tally_status predict_input_list_rows(predict_input *r, const predict_request *a,
                                     const char *path);

/* Differs between ranks that see different inputs, as far as a sample of each file shows. */
uint64_t predict_input_fingerprint(const predict_input *r);

/* After all parts: returns TALLY_FORMAT if there was no image or text. */
tally_status predict_input_check_empty(const predict_input *r);

void predict_input_close(predict_input *r);

/* Input that is not a table has one cell per sample: its number or its file name. */
typedef struct predict_id_column {
    tally_dialect form;
    tally_records cells;
    tally_cell cell;
    char *names[1];
    char text[4096 + 32]; /* of the cell; a number is read eight bytes at a time */
} predict_id_column;

/* r->schema <- the classes that `schema` has (NULL: as many as the source), and a column
 * of that name; r->form and r->cells are then those of p.  TALLY_MEMORY. */
tally_status predict_id_column_open(predict_id_column *p, predict_input *r,
                                    const json_t *schema, const char *column);

/* Sets the cell of the current sample. */
void predict_id_column_set(predict_id_column *p, const char *text);

/* Applies the options of --read and --data.KEY. */
tally_status predict_read_options(const predict_request *a, const tally_about *about,
                                  void *options);

#endif
