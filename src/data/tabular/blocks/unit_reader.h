/* unit_reader.h — reads the rows of one unit of a table into a frame. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_UNIT_READER_H
#define TALLY_DATA_TABULAR_BLOCKS_UNIT_READER_H

#include "data/tabular/blocks/job.h"

/* Set the first group in a zeroed struct. */
typedef struct tally_unit_reader {
    const tally_table_job *job;
    const tally_file_range *range;
    tally_arrow_reader *arrow; /* borrowed from the thread */

    tally_csv_reader csv;
    tally_schema learned; /* with a plan: the unit's own categories */
    tally_frame frame;
    tally_unusable_rows unusable;
    tally_stream head; /* of a divided text; the dialect points into it */

    /* Files count from the unit's first. */
    size_t file;
    size_t unusable_file[TALLY_NAMES_KEPT],
        unusable_before; /* of the first places; before this file */
    uint32_t *word_file; /* owned; by column: of tally_csv_gaps.place */
    uint64_t hash;       /* of the files that have ended, whatever the schema */

    uint64_t cell_hash;
} tally_unit_reader;

/* These fail as the functions of csv_parse.h.  In a range of bytes, lines count from its start. */
tally_status tally_unit_reader_open(tally_unit_reader *u);
tally_status tally_unit_reader_next(tally_unit_reader *u, bool *found);

/* After the last row: the lines of a range of bytes; otherwise 0. */
size_t tally_unit_reader_lines(const tally_unit_reader *u);

void tally_unit_reader_close(tally_unit_reader *u);

#endif
