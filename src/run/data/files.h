/* files.h — a run's record of its data files (data/files/record.h). */

#ifndef TALLY_RUN_DATA_FILES_H
#define TALLY_RUN_DATA_FILES_H

#include "tally/run.h"

#include <jansson.h>

typedef struct run_files run_files;

/* Calls `open`, which opens run->source, with the record of the run that is continued or evaluated.
 * Then warns of new and incomplete parts, and names a file that is missing or has changed.  To be
 * called in run_loading. */
tally_status run_files_open(tally_run *run,
                            tally_status (*open)(tally_run *run, const void *context),
                            const void *context);

void run_files_close(run_files *f); /* f may be NULL, as in the next two */

/* How the training files relate to those of an earlier run.  Of the answers of several ranks, the last counts. */
typedef enum files_relation {
    FILES_UNRELATED,
    FILES_IDENTICAL, /* so is all the data */
    FILES_SAME, /* or the earlier run has recorded none, and the paths are the same */
    FILES_APPENDED,
    FILES_CHANGED
} files_relation;

/* description: of the run that is evaluated or gives the initial weights.  Only the first rank of a host knows the
 * files, so the others may find them unrelated.  Local. */
tally_status run_files_compare(const tally_run *run, const json_t *description,
                               bool has_same_path, files_relation *relation);

/* The size of the training files, if this rank knows them; else 0. */
uint64_t run_files_training_bytes(const tally_run *run);

/* Records the files of a run that has got its folder only after it was opened.  Local. */
tally_status run_files_record(run_files *f, const tally_source *s);

/* Adds the key "files" to the run's description.  Returns false if out of memory. */
bool run_files_describe(const run_files *f, json_t *description);

/* Under --shards local, writes this host's list into the run folder.  Local. */
tally_status run_files_save_private(const run_files *f, const char *folder);

/* On all ranks, text <- how the files of `rank` differ from those of rank 0, such as "its copy of
 * a.csv differs", or "".  Collective. */
tally_status run_files_contrast(const run_files *f, tally_comm *c, int rank, char *text,
                                size_t capacity);

#endif
