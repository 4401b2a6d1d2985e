/* partitions.h — the columns that Hive, Spark and pyarrow store as folders named KEY=VALUE. */

#ifndef TALLY_DATA_ROWS_PARTITIONS_H
#define TALLY_DATA_ROWS_PARTITIONS_H

#include "base/strbuf.h"
#include "data/tabular/csv/dialect.h"

typedef struct tally_partition {
    tally_passage key, value; /* percent-encoded */
} tally_partition;

/* Finds the next such folder of a file's path, and moves *path past it. */
bool tally_partition_next(const char **path, tally_partition *p);

/* Whether a list such as "year/month/" has the key. */
bool tally_partition_is_listed(const char *keys, tally_passage key);

/* *values <- an object of the columns that the request takes from the path, each a string or
 * null.  The caller releases it, also after a failure. */
tally_status tally_partitions_read(const char *path, const tally_row_request *q,
                                   json_t **values);

/* Appends those that a delimited file lacks to its columns.  *cells <- their *count values,
 * which d owns. */
tally_status tally_partitions_append(tally_dialect *d, json_t *values,
                                     tally_cell **cells, size_t *count);

#endif
