/* input.h — the files of a split as units of the block store. */

#ifndef TALLY_DATA_UNITS_INPUT_H
#define TALLY_DATA_UNITS_INPUT_H

#include "data/units/ranges.h"

#include <xxhash.h>

/* A zeroed struct is empty. */
typedef struct tally_input {
    const tally_file_list *files; /* borrowed */
    tally_unit *file;             /* the size and stamp of each */
    uint64_t bytes, stamp;        /* of all */
    size_t unit_bytes, block_bytes;
    bool is_transient;   /* standard input */
    bool groups_files;   /* grouping.h */
    bool is_large;       /* worth dividing, or divided among hosts already */
    tally_strbuf ranges; /* tally_file_range, by unit */
    tally_block_store *store;
} tally_input;

/* Reads the sizes and times of the files.  Close `in` also after a failure. */
tally_status tally_input_open(tally_input *in, const tally_file_list *files);
void tally_input_close(tally_input *in);

/* The key for tally_group_once of a result that depends on the files and on `settings`. */
uint64_t tally_input_key(const tally_input *in, uint64_t settings);

/* Finds the ranges of files of rows, of which small input has one.  q NULL: any line is a row,
 * and small input is divided too.  Collective. */
tally_status tally_input_divide(tally_input *in, const tally_row_request *q,
                                tally_encoding e);

/* Replaces in->store by one with the ranges as its units.  Collective. */
tally_status tally_input_prepare(tally_input *in, tally_store_input how);

/* The callback for tally_store_input.file, with a context that starts with its tally_input. */
bool tally_input_file(void *context, size_t unit, size_t i, char *path);

static inline const tally_file_range *tally_input_range(const tally_input *in,
                                                        size_t unit)
{
    return (const tally_file_range *)in->ranges.at + unit;
}

/* Opens a range of a file; NULL: all of it.  *has_rows: false if no line starts in it. */
tally_status tally_range_open_rows(tally_row_reader *r, const char *path,
                                   const tally_file_range *range, bool *has_rows);

/* ---- the schema ---- */

/* A run that starts on large data records the size of its units, and takes its data hash from
 * their summaries.  Returns that size, or 0 for any other run.  schema NULL: the run is new. */
uint64_t tally_recorded_unit_bytes(const char *schema, const tally_input *train);

/* Replaces s->schema by `text`, which may be NULL, with that size in it. */
tally_status tally_schema_record_units(tally_source *s, const char *text,
                                       uint64_t unit_bytes);

/* The hash of any other run is taken in two passes over all rows.  It replaces
 * s->hash, the hash of the summaries, under which it is cached.  Collective. */
typedef tally_status tally_hash_pass(const tally_source *s, bool is_second,
                                     XXH3_state_t *state);
tally_status tally_source_hash_in_order(tally_source *s, const tally_input *train,
                                        tally_hash_pass *pass);

/* A hash of the texts, any of which may be NULL. */
uint64_t tally_hash_texts(uint64_t seed, const char *const *text, size_t n);

#endif
