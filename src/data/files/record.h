/* record.h — the files that a run reads, for its continuations to read the same ones.
 *
 * The record is thread-local, and is set while a run opens its data.  For each path, a source lists the
 * files that are there now, has them replaced by the stored ones, and adds the result to the record.
 * Without a record these calls do nothing. */

#ifndef TALLY_DATA_FILES_RECORD_H
#define TALLY_DATA_FILES_RECORD_H

#include "base/strbuf.h"
#include "data/files/list.h"

#include <jansson.h>

enum {
    TALLY_FILE_SETS_MAX = 3, /* a path for each split */
    TALLY_FILE_MESSAGE_MAX = 640,
    TALLY_ALL_SPLITS = 7
};

/* The files of one path. */
typedef struct tally_file_set {
    char *path;  /* owned */
    size_t root; /* the length of the folder that starts each file's path */
    bool is_file;
    unsigned splits; /* a bit for each list that is part of the record */
    tally_file_list of[3];
    const json_t *stored; /* the stored set whose files these must be, or NULL */
} tally_file_set;

/* Set the first group in a zeroed struct. */
typedef struct tally_file_record {
    json_t *stored;  /* owned; the sets of the earlier run, or NULL */
    bool is_resumed; /* otherwise the run is evaluated */
    bool is_private; /* --shards local */
    bool is_kept;    /* by this rank, the first of its host */

    tally_file_set set[TALLY_FILE_SETS_MAX];
    size_t sets;
    const json_t *restored; /* of the set that is being listed */
    tally_strbuf warnings;  /* each with its NUL; file names follow a colon */
    char missing[TALLY_FILE_MESSAGE_MAX]; /* the sentence that names a missing file */
} tally_file_record;

/* Sets the record of this thread, or none, and returns the previous one. */
tally_file_record *tally_file_record_set(tally_file_record *r);

/* The record of this thread, or NULL. */
tally_file_record *tally_file_record_get(void);

/* Replaces the lists of a path by the stored ones, if there are any, and sets *is_restored.  If a stored
 * file is missing, a resumed run gets TALLY_MISMATCH, and an evaluation keeps its lists.  may_skip: the source
 * skips some files, so both take the rest, and the hash of the data tells whether that file matters. */
tally_status tally_file_record_restore(const char *path, tally_file_list of[3],
                                       bool may_skip, bool *is_restored);

/* Ends the listing of a path.  splits: a bit for each list that the source depends on. */
tally_status tally_file_record_add(const char *path, const tally_file_list of[3],
                                   unsigned splits);

/* Forgets the sets and the messages, before a source is opened again. */
void tally_file_record_clear(tally_file_record *r);

/* Appends a message to a list of warnings. */
void tally_warnings_add(tally_strbuf *warnings, const char *format, ...)
    TALLY_PRINTF(2, 3);

#endif
