/* annotations.h — what a plot says of runs that are not comparable: idle ranks and unequal steps. */

#ifndef TALLY_TOOLS_REPORT_ANNOTATIONS_H
#define TALLY_TOOLS_REPORT_ANNOTATIONS_H

#include "tools/report/charts.h"

enum { REPORT_ANNOTATION_MAX = 48 };

/* "(2 of 4 ranks)", or "" if all train.  The trainer has `ranks`, and `idle` others were left out.
 * matrices: those of the model; 0 if unknown. */
const char *report_used_ranks(const char *trainer, int ranks, int idle, size_t matrices,
                              char text[REPORT_ANNOTATION_MAX]);

/* "96" or "the whole training set"; "" if the global batch size is needed, but is 0. */
const char *report_step_samples(const char *trainer, uint64_t global_batch,
                                char text[REPORT_ANNOTATION_MAX]);

/* Names with a value each; zeroed, it is empty.  The strings are borrowed. */
typedef struct report_values {
    size_t count;
    const char *name[REPORT_RUNS_MOST], *value[REPORT_RUNS_MOST];
} report_values;

/* Ignores a value that is NULL or "". */
void report_values_add(report_values *v, const char *name, const char *value);
bool report_values_differ(const report_values *v);

/* Appends "32 in vote, topk; 96 in allreduce". */
void report_values_list(const report_values *v, tally_strbuf *text);

/* The samples per step if they differ, followed by a plot's note, which may be NULL. */
const char *report_note_of_steps(report_page *p, const char *note,
                                 const report_values *samples);

/* Sets p->used_ranks and p->samples from the run folders. */
void report_annotate_runs(report_page *p);

/* The text, followed by the used ranks of run k. */
const char *report_with_used_ranks(report_page *p, size_t k, const char *text);

#endif
