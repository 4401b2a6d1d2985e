/* folder.h — what a report reads of a run folder: manifest, metrics, tensors. */

#ifndef TALLY_CLI_REPORT_FOLDER_H
#define TALLY_CLI_REPORT_FOLDER_H

#include "tally/status.h"

#include "base/allocation.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A metric over the steps: value[i] stands at row[i] of its run, rows rising. */
typedef struct report_column {
    const char *name; /* "train/loss" */
    size_t count, row_room, value_room;
    size_t *row;   /* owned */
    double *value; /* owned; what counts "so far" is summed over processes */
    double before; /* of a count: what earlier processes came to */
} report_column;

/* A metric of one rank, or of one staleness: "exchange/bytes_sent/3". */
typedef struct report_entry {
    const char *name; /* "exchange/bytes_sent" */
    uint64_t index;
    double value; /* summed over the processes that ended */
} report_entry;

typedef struct report_tensor {
    const char *name, *shape; /* "512 x 784" */
    uint64_t weights;
} report_tensor;

/* All pointers owned but `name` and `options`. */
typedef struct report_run {
    tally_arena strings; /* the path, and all names and shapes */
    char *path;
    const char *name;   /* of the folder, the end of its path */
    const char *title;  /* that the user gave to its series, or NULL; borrowed */
    char data_hash[17]; /* in hexadecimal; "" if it is unknown */
    json_t *manifest;   /* run/checkpoint/description.h */
    json_t *options;    /* its object of texts */
    json_t *used;       /* those of them that had an effect */
    /* series/given.c: the used options, key by key; those that the user gave; and how. */
    json_t *stored, *given, *words;
    json_t *verdict; /* what rows of each class were taken for; NULL: it does not say */
    size_t rows, rows_room;
    uint64_t *steps; /* of each row, rising */
    size_t column_count, column_room;
    report_column *columns;
    report_column
        bytes; /* sent by all ranks; it borrows its rows from those of rank 0 */
    double counted_bytes,
        counted_own_bytes; /* of all ranks and of rank 0, in the processes that ended */
    size_t entry_count, entry_room;
    report_entry *entries;  /* by name, then index */
    uint64_t entries_step;  /* of the last one */
    uint64_t process_step;  /* at which the last process took over */
    uint64_t entries_steps; /* of the processes that ended */
    bool torn;              /* the last line was cut off and is left out */
    size_t tensor_count, tensor_room;
    report_tensor *tensors; /* of the newest checkpoint; none: see `note` */
    uint64_t saved_step;    /* of that checkpoint; 0: there is none */
    uint64_t best_step;     /* of the model that early stopping has chosen, or 0 */
    char note[512];
} report_run;

/* Returns TALLY_FILE without such a run, TALLY_FORMAT with file and line for what Tally
 * does not write, TALLY_MEMORY.  report_run_close accepts what a failure leaves. */
tally_status report_run_open(report_run *r, const char *path);
void report_run_close(report_run *r);

/* Whether a metric counts from where a process took over ("so far"). */
bool report_is_count(const char *name);

/* The name of the column `bytes`. */
#define REPORT_ALL_BYTES "exchange/all_bytes_sent"

/* NULL: the run has no such metric. */
const report_column *report_run_column(const report_run *r, const char *name);

/* Like report_run_column, but "train/loss" is the current loss if the whole run has logged that:
 * the mean over a long epoch hides changes. */
const report_column *report_run_curve(const report_run *r, const char *name);

/* The value of c at a row; false when there is none.  c may be NULL. */
bool report_column_at(const report_column *c, size_t row, double *value);

/* The last value of a metric, but of a validation score that at best_step; NAN without. */
double report_run_last(const report_run *r, const char *name);

/* A count "so far" by the steps it was counted over; NAN when there are none. */
double report_run_per_step(const report_run *r, const char *name);

/* Whether some rank or staleness has this metric. */
bool report_run_has_entries(const report_run *r, const char *name);

/* The step of the last row; 0 without any. */
uint64_t report_run_steps(const report_run *r);

/* The value of a rank or staleness; false when there is none. */
bool report_run_entry(const report_run *r, const char *name, uint64_t index,
                      double *value);

/* An option of the manifest as text; "" when there is none. */
const char *report_run_option(const report_run *r, const char *name);

/* The same without unused keys; "" if the run did not use the option. */
const char *report_run_used(const report_run *r, const char *name);

/* A used option without its keys, or a key such as "comm.alpha"; "" if there is none. */
const char *report_run_key(const report_run *r, const char *name);

/* used_options.c: a copy without the options and keys that had no effect; NULL without memory. */
json_t *report_used_options(json_t *options);

/* A number of the manifest; 0 when there is none. */
double report_run_number(const report_run *r, const char *name);

/* The ranks that trained, at least 1; the matrices among the tensors. */
int report_run_ranks(const report_run *r);
size_t report_run_matrices(const report_run *r);

/* The ranks of the job, including those that it left idle. */
int report_given_ranks(const report_run *r);

/* The spec of its attack, or "". */
const char *report_attack(const report_run *r);

/* False for a run that is in progress, was stopped, or failed. */
bool report_has_ended(const report_run *r);

/* Adds a metric over the steps.  where: as below. */
tally_status report_run_add_value(report_run *r, const char *where, uint64_t step,
                                  const char *name, double value);

/* Adds one line of metrics.jsonl; where: "runs/a/metrics.jsonl:3", for sentences. */
tally_status report_run_add_line(report_run *r, const char *where, const char *line,
                                 size_t n);

#endif
