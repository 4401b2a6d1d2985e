/* delta.h — a table of records, encoded as the bytes in which each differs from the one before. */

#ifndef TALLY_COMM_COLLECTIVE_RECORDS_DELTA_H
#define TALLY_COMM_COLLECTIVE_RECORDS_DELTA_H

#include <stddef.h>

/* Returns the length of the code, and writes it unless `code` is NULL.  The table has `bytes` in
 * all, in records of `record` bytes. */
size_t tally_delta_encode(const unsigned char *table, size_t bytes, size_t record,
                          unsigned char *code);
void tally_delta_decode(const unsigned char *code, size_t bytes, size_t record,
                        unsigned char *table);

#endif
