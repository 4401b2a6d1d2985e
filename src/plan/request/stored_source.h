/* stored_source.h — the data source of a stored run, after its files or the run's folder have moved.
 *
 * `stored` is the resolved spec of that source, and `path` what a later command gives to --data.  All functions
 * are local.  An I/O error sets *status, and the answer then means nothing. */

#ifndef TALLY_PLAN_REQUEST_STORED_SOURCE_H
#define TALLY_PLAN_REQUEST_STORED_SOURCE_H

#include "base/file.h"
#include "plan/request/settings.h"

/* Copies the value of a key in a resolved spec, and returns whether it has one. */
bool stored_spec_value(const char *spec, const char *key, char value[TALLY_PATH_MOST]);

/* Whether the path seems to hold the stored data: it is another spelling, a copy of a file, or has the name
 * of a path that is gone. */
bool stored_source_has_moved(const char *stored, const char *path,
                             tally_status *status);

/* Whether a resolved spec has the stored source, and its training path, a copy of that file, or the name of a
 * path that is gone. */
bool stored_source_has_same_training(const char *stored, const char *spec,
                                     tally_status *status);

/* Whether a resolved spec names training data, unlike that of a built-in data set. */
bool stored_source_has_files(const char *spec);

/* Whether it reads one text file, whose end it may hold out. */
bool stored_source_is_text(const char *spec);

/* The size of the training data of a resolved spec, if that is one file; else 0. */
uint64_t stored_source_file_bytes(const char *spec, tally_status *status);

/* Returns TALLY_OPTION if the validation file of a resolved spec is its training file. */
tally_status stored_source_check_validation(const char *spec);

/* Whether the stored source reads the path, whatever its contents suggest.  has_hint: other options say what
 * kind of data it is. */
bool stored_source_reads(const settings *s, const char *path, bool has_hint,
                         tally_status *status);

/* spec <- the stored source with that path, and with the keys that hold for it. */
tally_status stored_source_move(const settings *s, const char *path,
                                char spec[TALLY_SPEC_MOST]);

/* Points the description's source to the files that have moved with its run, which is now in that folder. */
tally_status stored_source_find_in_run(json_t *description, const char *run);

#endif
