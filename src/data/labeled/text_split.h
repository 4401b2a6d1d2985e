/* text_split.h — tokenizes the labeled texts of one split into the block store. */

#ifndef TALLY_DATA_LABELED_TEXT_SPLIT_H
#define TALLY_DATA_LABELED_TEXT_SPLIT_H

#include "data/labeled/text_columns.h"
#include "data/labeled/text_encoder.h"
#include "data/units/moments.h"

typedef struct tally_text_counts {
    size_t rows, tokens, squared_tokens, truncated;
    size_t ignores_names; /* units, as in tally_text_labels */
    tally_row_counts skipped;
    tally_unusable_rows unusable;
    tally_name_list incomplete;
    tally_mean_variance target;
} tally_text_counts;

/* lines: before those of `more` in their file. */
void tally_text_counts_merge(tally_text_counts *c, const tally_text_counts *more,
                             uint64_t lines);

/* Set the first group in a zeroed struct, which then does not move. */
typedef struct tally_text_split {
    tally_input input; /* open */
    const tally_labeled_text *options;
    const tally_tokens *tokens;
    const json_t *card;
    bool is_training;
    tally_encoding encoding;

    tally_text_schema schema; /* with which each unit starts; it owns nothing */
    tally_text_counts counts;
    uint64_t hash;
    /* Units that do not know the classes number them as they come. */
    tally_strbuf class_of;    /* int32_t: for each such number of each unit */
    tally_strbuf first_class; /* size_t: of each unit in class_of */
} tally_text_split;

/* Collective.  The training split completes the schema and describes its columns in s->note.
 * learns: also the classes, or the scale of the target. */
tally_status tally_text_split_prepare(tally_text_split *p, tally_source *s,
                                      tally_text_schema *schema, bool learns);

/* A text and its label. */
typedef struct tally_labeled_row {
    const uint32_t *token;
    size_t count;
    int32_t label;
} tally_labeled_row;

tally_status tally_text_split_read(const tally_text_split *p,
                                   const tally_column *target, uint64_t row,
                                   tally_labeled_row *text);

void tally_text_split_close(tally_text_split *p);

#endif
