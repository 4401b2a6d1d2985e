/* merge.h — puts downloaded results in their places on the launching host. */

#ifndef TALLY_CLI_SYNC_FETCH_MERGE_H
#define TALLY_CLI_SYNC_FETCH_MERGE_H

#include "cli/sync/fetch/fetch.h"
#include "cli/sync/fetch/journal.h"
#include "cli/sync/files/run_state.h"

/* The job's folder on one host. */
typedef struct sync_source {
    const char *host;
    json_t *replies;
    sync_manifest listed;  /* its changes, and all files of its changed runs */
    sync_manifest results; /* those that are fetched */
    sync_manifest base;    /* what the job has started from at and beside those paths */
    sync_manifest deleted;
    run_state run; /* of the run folder that is being merged */
    uint64_t disk; /* identifies the folder */
    const sync_journal *journal;
    /* leader: the first host that shares the folder; it has the results. */
    struct sync_source *leader;
    bool is_busy; /* processes of the job are still running */
    bool has_run; /* it has changed that run folder */
    bool is_required, has_failed;
} sync_source;

/* The first few of a list of paths, for a message.  Starts as {0}. */
typedef struct merge_names {
    char text[TALLY_PATH_MOST];
    size_t used, count;
} merge_names;

typedef struct sync_merge {
    const sync_record *record;
    const sync_ending *ending;
    char staging[TALLY_PATH_MOST]; /* has the content of each result, under its hash */
    sync_source *sources;          /* that of rank 0 is first */
    size_t count;
    command_line runs; /* the run folders among the results */
    json_t *staged;    /* the hashes that have been verified */
    sync_journal journal;
    size_t written;                /* files */
    char backups[TALLY_PATH_MOST]; /* the job's folder of backup.c, or "" */
    merge_names replaced;
    bool has_deleted; /* a file that the job itself has written */
} sync_merge;

#define EACH_SOURCE(s, m)                                                              \
    for (sync_source * (s) = (m)->sources; (s) < (m)->sources + (m)->count; (s)++)

/* ---- results.c ---- */

/* Prints a failure, and notes that the source must keep its results. */
void source_check(sync_source *s, tally_status status);
bool source_has_changed(const sync_source *s, const sync_entry *e);

void merge_note(const sync_merge *m, merge_names *names, const char *path);

/* Whether anything is at a path of this host, even a broken link.  Returns TALLY_FILE if that is unknown. */
tally_status merge_look(const char *path, bool *exists);

/* Whether the entry's content is at a path of this host. */
bool merge_is_present(const sync_entry *e, const char *path);

/* ---- merge.c ---- */

/* path <- the first of PATH.conflict-HOST, PATH.conflict-HOST-2, ... that is free or has the entry
 * at PATH + inside.  The user is told. */
tally_status merge_name_conflict(const sync_source *s, const sync_entry *e,
                                 const char *inside, char path[TALLY_PATH_MOST]);

/* Writes one result to a path, or beside it if that would replace something that the job has not
 * started from.  path <- where it is. */
tally_status merge_entry(sync_merge *m, const sync_source *s, const sync_entry *e,
                         bool may_replace, char path[TALLY_PATH_MOST]);

/* Notes in the journal that the result is at this path. */
tally_status merge_record(sync_merge *m, const sync_source *s, const sync_entry *e,
                          const char *path);

/* All results outside of the run folders. */
void merge_files(sync_merge *m, sync_source *s);

/* Returns when all that was written is on disk. */
void merge_flush(const sync_merge *m);

/* ---- backup.c ---- */

/* Keeps a file or link that is about to be replaced or removed. */
tally_status backup_keep(sync_merge *m, const char *path, bool is_deleted);

/* Tells the user where the backups are, and removes old ones. */
void backup_finish(const sync_merge *m);

/* ---- deletions.c ---- */

/* Handles what the job has deleted, apart from the files of runs.  It comes before the other merges. */
void merge_deletions(sync_merge *m);

/* ---- runs.c ---- */

/* Each launch writes these anew, and an elastic one keeps copies on several hosts. */
#define RUN_RECORDS                                                                    \
    "/manifest.json /metrics.jsonl /elastic.json /verdict.json /shards.csv"

/* Fills m->runs and the results of each source, once all have their lists. */
tally_status merge_select(sync_merge *m);

/* checkpoint <- the one that has this path of the run folder.  Returns its manifest, or NULL. */
const sync_entry *merge_find_checkpoint(const sync_manifest *m, const char *folder,
                                        const char *path,
                                        char checkpoint[TALLY_PATH_MOST]);

/* Whether Tally manages the path, as a part of one of m->runs. */
bool merge_is_run_file(const sync_merge *m, const char *path);

/* Sets the source's run and has_run. */
void source_choose_run(const sync_merge *m, sync_source *s, const char *folder);

/* ---- run_folder.c ---- */

tally_status merge_run(sync_merge *m, const char *folder);

#endif
