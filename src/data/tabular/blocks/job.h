/* job.h — what the units of one split have in common.
 *
 *     plan.c          guesses the kinds of the columns from the first rows
 *     job.c           divides the files
 *     unit_reader.c   reads the rows of a unit
 *     build.c         turns them into blocks and a summary
 *     sample.c        copies a sample of the rows from the blocks
 *     merge.c         merges all summaries
 *     evidence.c      tests the columns of the sample
 *     exchange.c      merges the results of private hosts
 *     kinds.c         corrects the plan
 *     settle.c        completes the schema */

#ifndef TALLY_DATA_TABULAR_BLOCKS_JOB_H
#define TALLY_DATA_TABULAR_BLOCKS_JOB_H

#include "data/tabular/blocks/dense_table.h"
#include "data/units/ranges.h"

/* How the units read a column, beyond the schema's JSON. */
typedef struct tally_column_plan {
    /* The column's base in the frame.  If it is infinite, the value is private, and each unit
     * chooses its own. */
    double base;
    double words; /* as in tally_profile, like the next two lines */
    uint32_t values;
    bool abbreviations, is_partition;
    bool declared, reals, is_duration; /* as in tally_column */
    uint8_t kind, order;               /* a tally_column_kind and a tally_date_order */
    uint8_t date_failures; /* readings that have left too many values undated */
    bool is_typed;         /* the file declares categories or dates */
    bool is_final;         /* its categories do not become numbers */
    bool has_levels;       /* as in tally_column */
    bool is_required;      /* a row without it is dropped */
} tally_column_plan;

typedef struct tally_table_plan {
    bool lacks_header;
    bool may_regress;      /* the rows decide whether the label is a number */
    bool has_vocabularies; /* otherwise all columns with many categories are hashed */
    unsigned total_words;  /* as in tally_schema */
    size_t count;          /* columns, without the label */
    tally_column_plan column[]; /* the label comes last */
} tally_table_plan;

typedef struct tally_table_job {
    tally_dense_table *table;
    tally_split split;
    uint64_t unit_bytes, block_bytes;
    bool divides_text, groups_files, is_private;

    tally_table_plan *plan; /* NULL: the units are read with table->schema */
    size_t plan_bytes;
    const char *schema; /* with which the units start, as JSON */
    const char *note;   /* on the arrays of an archive that are not read */

    tally_strbuf ranges;
    bool is_unlabeled;
    tally_block_store *store;
    tally_strbuf sample;      /* rows of this host's units, as they are in the blocks */
    tally_strbuf sample_ends; /* size_t: the byte at which those of each unit end */
    tally_arena memory;
} tally_table_job;

/* Column schema->count is the label. */
static inline tally_column *tally_table_column(tally_schema *schema, size_t k)
{
    return k < schema->count ? &schema->column[k] : &schema->target;
}

static inline size_t tally_table_place(const tally_frame *f, size_t k)
{
    return k < f->place_count ? f->place[k] : f->width - 1;
}

/* Whether rows that lack the value of a required column are dropped.  A new run does that only on
 * request, and only in training. */
static inline bool tally_table_job_drops_rows(const tally_table_job *j)
{
    return !j->table->schema.fills ||
           (j->split == TALLY_TRAIN && j->table->options->fill == TALLY_FILL_FALSE);
}

/* ---- job.c ---- */

/* Sets j->ranges and j->is_unlabeled.  Collective. */
tally_status tally_table_job_divide(tally_table_job *j);

const tally_unit *tally_table_job_file(const tally_table_job *j,
                                       const tally_file_range *r);

/* The key under which a result about the files is cached; 0 for a small table. */
uint64_t tally_table_job_key(const tally_table_job *j, uint64_t seed);

/* The start of a text from which each of its units detects the dialect. */
uint64_t tally_table_head_bytes(const tally_schema *schema);

/* ---- plan.c ---- */

/* Sets j->plan and j->schema.  Collective. */
tally_status tally_table_job_plan(tally_table_job *j);

/* *schema <- the planned columns, without categories.  Close it also after a failure. */
tally_status tally_table_job_schema(const tally_table_job *j, tally_schema *schema);

/* Sets what the plan has recorded of a profile. */
void tally_column_plan_profile(const tally_column_plan *c, tally_profile *p);

/* ---- build.c: the callbacks of the store, whose context is the job ---- */

tally_status tally_table_build(void *context, size_t unit, void *workspace,
                               tally_unit_writer *w);

/* ---- sample.c ---- */

/* Sets j->sample from j->store, which has this input.  Collective. */
tally_status tally_table_job_sample(tally_table_job *j, const tally_store_input *input);

/* ---- merge.c ---- */

/* Sets the job's split of the table, and continues the hash and the note of s.  With a plan it also
 * completes table->schema, unless the summaries contradict the plan: then that is revised, and the units
 * must be built again. */
tally_status tally_table_job_merge(tally_table_job *j, tally_source *s,
                                   bool *is_revised);

#endif
