/* table_log.h — table formats in which a log says which files are current. */

#ifndef TALLY_DATA_ROWS_TABLE_LOG_H
#define TALLY_DATA_ROWS_TABLE_LOG_H

#include "tally/status.h"

#include <jansson.h>

/* If the folder is a Delta table, *files <- an array of the paths of its current
 * files from there, which the caller releases; otherwise NULL.  is_top: the folder may also be a
 * partition of a table.  Returns TALLY_UNSUPPORTED for a table whose log cannot be read. */
tally_status tally_table_log_read(const char *folder, bool is_top, json_t **files);

#endif
